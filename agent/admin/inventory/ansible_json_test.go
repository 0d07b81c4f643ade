package inventory

import "testing"

var ansibleJSONCases = map[string]ansibleCase{
	"--list": {text: `{"_meta": {"hostvars": {"w": {"ansible_host": "10.0.0.2", "ansible_port": 23, "n": "\ud83d\ude00\/"}}},
		"all": {"children": ["ungrouped", "prod", "empty"]}, "prod": {"children": ["web"]}, "void": {},
		"ungrouped": {"hosts": ["m"]}, "web": {"hosts": ["w"]}}`, want: "m; w 10.0.0.2 :23 =web [prod web]"},
	"unsafe values": {text: `{"_meta": {"hostvars": {"w": {"ansible_host": {"__ansible_unsafe": "x"}}}},
		"web": {"hosts": [{"__ansible_unsafe": "w"}]}}`, want: "w x =web [web]"},
	"--export":          {text: `{"a": {"hosts": ["h"], "vars": {"ansible_port": 23}}}`, want: "h :23 =a [a]"},
	"a script's output": {text: `{"a": ["h"], "_meta": {}}`, want: "h =a [a]"},
	"a host in no group": {text: `{"a": ["h"], "_meta": {"hostvars": {"i": {}}}}`, want: "h =a [a]",
		ignored: "i, which is in no group"},
	"an encrypted address": {text: `{"_meta": {"hostvars": {"h": {"ansible_host": {"__ansible_vault": "x"}}}},` + "\n" +
		`"a": ["h"]}`, err: "line 2: ansible_host of h is encrypted"},
	"cut off":     {text: "{\"_meta\": {},\n\"a\": [", err: "line 2: it is not valid JSON"},
	"wrong hosts": {text: `{"_meta": {}, "a": {"hosts": "h"}}`, err: "must be a list of names"},
}

func TestAnsible_JSON(t *testing.T) {
	for name, c := range ansibleJSONCases {
		t.Run(name, c.run)
	}
}
