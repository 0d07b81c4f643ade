# Sets up an are-we-alive cluster, upgrades it server by server, and changes its key.
#
#   ansible-playbook -i inventory are-we-alive.yml -e package=are-we-alive_0.1.0-1_amd64.deb
#       sets up new servers, and upgrades the others one at a time
#   ansible-playbook -i inventory are-we-alive.yml --tags rotate
#       rotates the cluster key without interrupting the servers. Afterwards, monitoring hosts
#       outside the cluster need the new check key: awa-agent key check
#
# Put all servers in the inventory group are_we_alive. They must reach each other by host name.
# The first server that has a key starts the cluster. If none has one, the first server does.
# awa_settings adds keys to cluster_info.json, for one server or for all:
#
#   [are_we_alive]
#   web1
#   web2  awa_settings='{"labels": {"role": "web"}}'
#   db1   awa_settings='{"my_host": "10.0.0.3"}'

- name: Set up new servers
  hosts: are_we_alive
  become: true
  tags: [servers]
  vars:
    # Prefer a server that already has a key, so that a new server never replaces the cluster's
    # key, whatever its place in the inventory.
    first: "{{ (groups['are_we_alive'] | map('extract', hostvars) | selectattr('key_file', 'defined') |
      selectattr('key_file.stat.exists') | map(attribute='inventory_hostname') | list + groups['are_we_alive']) | first }}"
    # If a cluster exists, the first server joins it too, for example after a
    # reinstall.
    start: "{{ {'join': groups['are_we_alive'] | difference([inventory_hostname])} |
      combine({'first': true} if inventory_hostname == first else {}) }}"
  tasks:
    - name: Is it installed already?
      ansible.builtin.stat:
        path: /usr/bin/awa-agent
      register: program

    - name: Does it have a key already?
      ansible.builtin.stat:
        path: /etc/are-we-alive/cluster.key
      register: key_file

    # Otherwise a new server would start its own cluster under --limit, or while the others are
    # down.
    - name: Is the cluster key available, or is this a new cluster?
      ansible.builtin.assert:
        that: hostvars[first].key_file.stat.exists | default(false) or
          groups['are_we_alive'] | difference(ansible_play_hosts) | length == 0
        fail_msg: None of these servers has the cluster key, and not all were asked. Leave out --limit, and make sure that all servers answer.

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ package }}"
        dest: "/root/{{ package | basename }}"
        mode: "0644"

    - name: Install the .deb
      ansible.builtin.apt:
        deb: "/root/{{ package | basename }}"
      when: not program.stat.exists and ansible_pkg_mgr == 'apt'

    - name: Install the .rpm
      ansible.builtin.dnf:
        name: "/root/{{ package | basename }}"
        disable_gpg_check: true
      when: not program.stat.exists and ansible_pkg_mgr != 'apt'

    - name: Write the configuration
      ansible.builtin.copy:
        content: "{{ start | combine(awa_settings | default({})) | to_nice_json }}\n"
        dest: /etc/are-we-alive/cluster_info.json
        mode: "0644"
      register: configuration

    - name: Start the cluster
      ansible.builtin.shell: awa-agent init >/dev/null # the output contains the token
      args:
        creates: /etc/are-we-alive/cluster.key
      when: inventory_hostname == first

    - name: Ask for the token
      ansible.builtin.command: awa-agent init --show-join
      register: join_line
      changed_when: false
      when: inventory_hostname == first
      no_log: true

    - name: Join the cluster
      ansible.builtin.command:
        cmd: "awa-agent join {{ hostvars[first].join_line.stdout.split()[2] }} -"
        stdin: "{{ hostvars[first].join_line.stdout }}"
        creates: /etc/are-we-alive/cluster.key
      register: joined
      failed_when: false
      no_log: true

    - name: Has it joined?
      ansible.builtin.assert:
        that: joined.rc | default(0) == 0
        fail_msg: "{{ joined.stderr | default('') }}"
        quiet: true

    - name: Start the agent
      ansible.builtin.systemd:
        name: awa-agent
        enabled: true
        state: started

- name: Upgrade and apply configuration changes, one server at a time
  hosts: are_we_alive
  become: true
  serial: 1
  tags: [servers]
  tasks:
    - name: Wait until all is well
      ansible.builtin.command: check_awa --wait 5m --health LAST_MAJORITY=warning
      changed_when: false
      when: program.stat.exists

    - name: Upgrade to the .deb
      ansible.builtin.apt:
        deb: "/root/{{ package | basename }}"
      when: ansible_pkg_mgr == 'apt'

    - name: Upgrade to the .rpm
      ansible.builtin.dnf:
        name: "/root/{{ package | basename }}"
        disable_gpg_check: true
      when: ansible_pkg_mgr != 'apt'

    - name: Restart the agent
      ansible.builtin.systemd:
        name: awa-agent
        state: restarted
      when: program.stat.exists and configuration.changed

    - name: Wait until all is well again
      ansible.builtin.command: check_awa --wait 5m
      changed_when: false

- name: Change the key
  hosts: are_we_alive
  become: true
  any_errors_fatal: true # all servers take each step before any takes the next one
  tags: [never, rotate]
  vars:
    first: "{{ groups['are_we_alive'][0] }}"
    old: "{{ hostvars[first].old_key.content | b64decode | trim }}"
    new: "{{ hostvars[first].new_key.content | b64decode | trim }}"
  tasks:
    - name: Is all well, so that no server misses a step?
      ansible.builtin.command: check_awa --wait 1m
      changed_when: false

    - name: Make a new key
      ansible.builtin.command: awa-agent key new /etc/are-we-alive/new.key
      args:
        creates: /etc/are-we-alive/new.key
      when: inventory_hostname == first

    - name: Read the old key
      ansible.builtin.slurp:
        src: /etc/are-we-alive/cluster.key
      register: old_key
      when: inventory_hostname == first
      no_log: true

    - name: Read the new key
      ansible.builtin.slurp:
        src: /etc/are-we-alive/new.key
      register: new_key
      when: inventory_hostname == first
      no_log: true

    - &write
      name: "Step 1: accept the new key too"
      vars:
        keys: ["{{ old }}", "{{ new }}"]
      ansible.builtin.copy:
        content: "{{ keys | join('\n') }}\n"
        dest: /etc/are-we-alive/cluster.key
        owner: _awa-agent
        group: _awa-agent
        mode: "0600"
      no_log: true

    - &check
      name: Write the check key again, where a server has one for NRPE or Telegraf
      ansible.builtin.shell: |
        f=/etc/are-we-alive/check.key
        [ ! -e $f ] || { cp -p $f $f.new && awa-agent key check >$f.new && mv $f.new $f; }

    - &reload
      name: Reload the key file
      ansible.builtin.systemd:
        name: awa-agent
        state: reloaded

    - <<: *write
      name: "Step 2: use the new key, accept the old one"
      vars:
        keys: ["{{ new }}", "{{ old }}"]

    - *check

    - *reload

    - <<: *write
      name: "Step 3: use only the new key"
      vars:
        keys: ["{{ new }}"]

    - *check

    - *reload

    - name: Forget where the new key was made
      ansible.builtin.file:
        path: /etc/are-we-alive/new.key
        state: absent
      when: inventory_hostname == first

    - name: Is all well?
      ansible.builtin.command: check_awa --wait 1m
      changed_when: false
