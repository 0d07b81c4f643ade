package inventory

import "testing"

var ansibleYAMLCases = map[string]ansibleCase{
	"the label is the first group by name": {text: "web:\n  hosts:\n    h:\nprod:\n  children:\n    z:\n      hosts: h",
		want: "h =z [prod web z]"},
	"the last value in the file wins": {text: "b: {hosts: {h: {ansible_port: 1}}}\na: {hosts: {h: {ansible_port: 2}}}",
		want: "h :2 =a [a b]"},
	"anchors and merge keys": {
		text: "all:\n  hosts:\n    a: &a {ansible_port: 1}\n    b: &b {ansible_port: 2, ansible_host: x}\n" +
			"    c: {<<: [*a, *b]}\n    d: {ansible_port: 3, <<: *b}\n    e: *b",
		want: "a :1; b x :2; c x :1; d x :3; e x :2"},
	"shared hosts": {text: "a: {hosts: &h {x: }}\nb: {hosts: {<<: *h, y: }}", want: "x =a [a b]; y =b [b]"},
	"values": {text: "all:\n  vars: {ansible_port: 0x17, p: !vault x}\n  hosts:\n    a: {ansible_host: !unsafe b}\n" +
		"    c: {ansible_port: ~}", want: "a b :23; c"},
	"JSON syntax": {text: `{"all": {"hosts": {"a": null}, "vars": {"hosts": []}}}`, want: "a"},
	"a key twice": {text: "all:\n  hosts:\n    a:\n  hosts:\n    b:", want: "b", ignored: `"hosts" in line 2`},
	"a stray key": {text: "all:\n  hosts:\n    a:\n  b:", want: "a", ignored: `"b" in line 4, which is not hosts`},
	"not a group": {text: "version: 1\nall:\n  hosts:\n    a:", want: "a", ignored: `"version" in line 1`},
	"an encrypted address": {
		text: "all:\n  hosts:\n    a:\n      ansible_host: !vault |\n        $ANSIBLE_VAULT;1.1\n        3031",
		err:  "line 3: ansible_host of a is encrypted"},
	"an encrypted file": {text: "$ANSIBLE_VAULT;1.1;AES256\n3031", err: "ansible-inventory --list"},
	"a bare template":   {text: "all:\n  hosts:\n    a:\n      ansible_host: {{ ip }}", err: "is a template"},
	"a list of ports":   {text: "all:\n  hosts:\n    a: {ansible_port: [1]}", err: "is not a single value"},
	"a plugin":          {text: "---\nplugin: amazon.aws.aws_ec2\nregions: [eu-west-1]", err: "ansible-inventory --list"},
	"no colons":         {text: "all:\n  hosts:\n    a x=s3cret\n    b", err: "line 3: put a colon after"},
	"an address alone":  {text: "all:\n  hosts:\n    a: 10.0.0.1", err: "line 3: only variables may follow"},
	"two documents":     {text: "a: {hosts: x}\n---\nb: {hosts: y}", err: "a second YAML document"},
	"a syntax error":    {text: "all:\n  hosts:\n\ta:", err: "line 3: "},
	"a recursive alias": {text: "a: &a {children: {b: *a}}", err: "contains itself"},
	"a recursive merge": {text: "a: &a {hosts: x, <<: *a}", err: "contains itself"},
}

func TestAnsible_YAML(t *testing.T) {
	for name, c := range ansibleYAMLCases {
		t.Run(name, c.run)
	}
}
