package inventory

import "testing"

var ansibleConnectionCases = map[string]ansibleCase{
	"ssh prefers its own variables at any level": {
		text: "h ansible_host=a ansible_port=1\n[all:vars]\nansible_ssh_host=b\nansible_ssh_port=2", want: "h b :2"},
	"winrm": {text: "a\nb ansible_winrm_scheme=http\nc ansible_ssh_port=1\nd:2 ansible_ssh_port=1\n" +
		"e:2 ansible_winrm_port=3 ansible_winrm_host=x\n[all:vars]\nansible_connection=winrm",
		want: "a :5986; b :5985; c :1; d :2; e x :3"},
	"psrp": {text: "a\nb ansible_psrp_protocol=http\n[all:vars]\nansible_connection=ansible.builtin.psrp",
		want: "a :5986; b :5985"},
	"network devices": {text: "a ansible_connection=network_cli\nb ansible_connection=ansible.netcommon.netconf\n" +
		"c ansible_connection=httpapi\nd ansible_connection=httpapi ansible_httpapi_use_ssl=yes",
		want: "a; b :830; c :80; d :443"},
	"an unknown plugin": {text: "a:2 ansible_connection=mitogen_ssh", want: "a :2"},
	"a container": {text: "a\nb ansible_connection=community.docker.docker ansible_host=3f2a", want: "a",
		ignored: "b, which Ansible reaches through docker"},
	"local": {text: "localhost\nsw ansible_host=10.0.0.2\nme\nus ansible_host=::1\n[all:vars]\nansible_connection=local",
		want: "sw 10.0.0.2", ignored: "localhost, which is local\nme, which is local\nus, which is local"},
	"only local":       {text: "me ansible_connection=local", err: "line 1: ignored me, which is local"},
	"a user":           {text: "root@a\nb ansible_host=root@10.0.0.2", want: "a; b 10.0.0.2"},
	"IPv6 as an alias": {text: "fd00::1 ansible_host=a", want: "fd00--1 a"},
	"a templated address": {text: "a\n[all:vars]\nansible_host=\"{{ inventory_hostname }}.example.org\"",
		err: "line 1: ansible_host of a is a template, which is not evaluated"},
	"a templated port": {text: "a ansible_port={{p}}", err: "ansible_port of a is a template, which is not evaluated"},
	"a templated plugin": {text: "a ansible_connection={{c}}", want: "a",
		ignored: "ansible_connection of a, which is a template"},
	"other templates": {text: "a ansible_user='{{ u }}'", want: "a"},
}

func TestAnsible_Connections(t *testing.T) {
	for name, c := range ansibleConnectionCases {
		t.Run(name, c.run)
	}
}
