# What the packages hold. `make package` (packaging/build.sh) builds the
# programs, lays out dist/build and sets the variables.
name: are-we-alive
arch: ${PACKAGE_ARCH}
platform: linux
version: ${PACKAGE_VERSION}
version_schema: none # as it is, with the ~ of a build that is not a release
release: 1
section: net
priority: optional
maintainer: ${PACKAGE_MAINTAINER}
license: Apache-2.0
description: |
  tells which servers of a cluster are alive
  An agent on every server of a cluster, awa-agent, keeps one replicated list of
  the servers and pings all others when it is asked. The plugin check_awa asks
  any agent, and answers as a Nagios or Icinga plugin, with Influx lines for
  Telegraf, as JSON or with a table. One check watches a whole cluster.
changelog: dist/build/changelog.yaml
umask: 0o022

contents:
  - src: dist/build/bin/awa-agent
    dst: /usr/bin/awa-agent
    file_info: { mode: 0755 }
  - src: dist/build/bin/check_awa
    dst: /usr/lib/nagios/plugins/check_awa
    file_info: { mode: 0755 }
    packager: deb
  - src: ../lib/nagios/plugins/check_awa
    dst: /usr/bin/check_awa
    type: symlink
    packager: deb
  - src: dist/build/bin/check_awa
    dst: /usr/lib64/nagios/plugins/check_awa
    file_info: { mode: 0755 }
    packager: rpm
  # SUSE's plugin directory. A link would replace the program on servers where
  # /usr/lib/nagios is itself a link to /usr/lib64/nagios.
  - src: dist/build/bin/check_awa
    dst: /usr/lib/nagios/plugins/check_awa
    file_info: { mode: 0755 }
    packager: rpm
  - src: ../lib64/nagios/plugins/check_awa
    dst: /usr/bin/check_awa
    type: symlink
    packager: rpm

  - src: packaging/systemd/awa-agent.service
    dst: /lib/systemd/system/awa-agent.service
    file_info: { mode: 0644 }
    packager: deb
  - src: packaging/systemd/awa-agent.service
    dst: /usr/lib/systemd/system/awa-agent.service
    file_info: { mode: 0644 }
    packager: rpm
  - src: packaging/systemd/awa-agent.sysusers
    dst: /usr/lib/sysusers.d/are-we-alive.conf
    file_info: { mode: 0644 }

  - src: packaging/hosts/awa-hosts
    dst: /usr/sbin/awa-hosts
    file_info: { mode: 0755 }
  - src: packaging/hosts/awa-hosts@.*
    dst: /lib/systemd/system/
    file_info: { mode: 0644 }
    packager: deb
  - src: packaging/hosts/awa-hosts@.*
    dst: /usr/lib/systemd/system/
    file_info: { mode: 0644 }
    packager: rpm

  # The keys in it are readable by their owners alone.
  - dst: /etc/are-we-alive
    type: dir
    file_info: { mode: 0755 }
  - src: packaging/cluster_info.json.example
    dst: /etc/are-we-alive/cluster_info.json.example
    type: config|noreplace
    file_info: { mode: 0644 }

  - src: dist/build/completions/awa-agent.bash
    dst: /usr/share/bash-completion/completions/awa-agent
  - src: dist/build/completions/check_awa.bash
    dst: /usr/share/bash-completion/completions/check_awa
  - src: dist/build/completions/*.fish
    dst: /usr/share/fish/vendor_completions.d/
  - src: dist/build/completions/awa-agent.zsh
    dst: /usr/share/zsh/vendor-completions/_awa-agent
    packager: deb
  - src: dist/build/completions/check_awa.zsh
    dst: /usr/share/zsh/vendor-completions/_check_awa
    packager: deb
  - src: dist/build/completions/awa-agent.zsh
    dst: /usr/share/zsh/site-functions/_awa-agent
    packager: rpm
  - src: dist/build/completions/check_awa.zsh
    dst: /usr/share/zsh/site-functions/_check_awa
    packager: rpm

  - src: packaging/handlers/*
    dst: /usr/share/are-we-alive/handlers/
    file_info: { mode: 0755 }
  # The files that a set-up copies. Minimized systems don't install /usr/share/doc.
  - src: dist/build/share
    dst: /usr/share/are-we-alive
    type: tree

  # Documents (doc) are RPM's; in other packages nfpm leaves them out.
  - src: dist/build/man/*.5.gz
    dst: /usr/share/man/man5/
    packager: deb
  - src: dist/build/man/*.7.gz
    dst: /usr/share/man/man7/
    packager: deb
  - src: dist/build/man/*.8.gz
    dst: /usr/share/man/man8/
    packager: deb
  - src: dist/build/man/cluster_info.json.5.gz
    dst: /usr/share/man/man5/cluster_info.json.5.gz
    type: doc
    packager: rpm
  - src: dist/build/man/awa-http.7.gz
    dst: /usr/share/man/man7/awa-http.7.gz
    type: doc
    packager: rpm
  - src: dist/build/man/awa-agent.8.gz
    dst: /usr/share/man/man8/awa-agent.8.gz
    type: doc
    packager: rpm
  - src: dist/build/man/check_awa.8.gz
    dst: /usr/share/man/man8/check_awa.8.gz
    type: doc
    packager: rpm

  - src: dist/build/doc
    dst: /usr/share/doc/are-we-alive
    type: tree
  - src: packaging/copyright
    dst: /usr/share/doc/are-we-alive/copyright
    file_info: { mode: 0644 }
    packager: deb
  - src: packaging/lintian/overrides
    dst: /usr/share/lintian/overrides/are-we-alive
    file_info: { mode: 0644 }
    packager: deb
  - src: LICENSE
    dst: /usr/share/licenses/are-we-alive/LICENSE
    type: license
    file_info: { mode: 0644 }
    packager: rpm

overrides:
  deb:
    depends:
      - systemd | systemd-standalone-sysusers | systemd-sysusers
    recommends:
      - ca-certificates
    suggests:
      - curl
      - jq
    scripts:
      postinstall: packaging/scripts/deb/postinst
      preremove: packaging/scripts/deb/prerm
      postremove: packaging/scripts/deb/postrm
  rpm:
    depends:
      - /bin/sh
    recommends:
      - ca-certificates
    suggests:
      - curl
      - jq
    scripts:
      preinstall: packaging/scripts/rpm/pre
      postinstall: packaging/scripts/rpm/post
      preremove: packaging/scripts/rpm/preun
      postremove: packaging/scripts/rpm/postun

deb:
  compression: gzip
rpm:
  scripts:
    posttrans: packaging/scripts/rpm/posttrans
  compression: gzip
  summary: Tells which servers of a cluster are alive
  group: System Environment/Daemons
  buildhost: localhost
