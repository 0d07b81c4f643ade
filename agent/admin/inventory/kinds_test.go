package inventory

import (
	"strings"
	"testing"
)

func TestRead_namesOtherKinds(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1 ssh-ed25519 AAAAC3Nz\n":                                     "known_hosts",
		"|1|c2FsdA==|aGFzaA== ssh-rsa AAAAB3Nz\n@revoked a ssh-rsa AAAA":      "known_hosts",
		"ssh-ed25519 AAAAC3Nz me@laptop":                                      "authorized_keys",
		`from="10.0.0.1",no-pty ssh-rsa AAAAB3Nz me`:                          "authorized_keys",
		"10.0.0.2 is alive\nweb1 is unreachable":                              "fping",
		"10.0.0.2 : xmt/rcv/%loss = 1/1/0%":                                   "fping",
		"Host web1\n  Compression yes\n  LogLevel ERROR":                      "ssh_config",
		"Host web1\nHostName 10.0.0.2":                                        "ssh_config",
		`[{"targets": ["web1:9100"]}]`:                                        "file_sd",
		"---\n- labels: {env: prod}\n  targets:\n  - web1:9100":               "file_sd",
		"- hosts: all\n  tasks: []":                                           "playbook",
		"Nmap scan report for 10.0.0.1\nHost is up.":                          "nmap",
		"Host: 10.0.0.1 ()\tStatus: Up":                                       "nmap",
		"<?xml version=\"1.0\"?>\n<nmaprun>":                                  "nmap",
		"<?xml version=\"1.0\"?>\n<hosts/>":                                   "XML",
		"<!DOCTYPE html>\n<p>Log in":                                          "HTML",
		`{"results": [{"name": "sw1"}]}`:                                      "JSON",
		"[\"web1\"]":                                                          "JSON",
		"$TTL 1h\nweb1 A 10.0.0.1":                                            "zone file",
		"web1 300 IN A 10.0.0.1\ndb1 A 10.0.0.2":                              "zone file",
		"define host{\n host_name web1\n}":                                    "Nagios",
		"object Host \"web1\" {\n address = \"10.0.0.1\"\n}":                  "Icinga",
		"10.0.0.1 dev eth0 lladdr 02:00:00:00:00:01 STALE":                    "ARP",
		"services:\n  web:\n    image: nginx":                                 "YAML",
		"Hello\nThe servers have moved.\nRegards":                             "prose",
		"[Notes]\nsee\n" + strings.Repeat("all servers have moved\n", 20):     "prose",
		"nameserver 10.0.0.1":                                                 "resolv.conf",
		"[mysqld]\nskip-networking\nport = 3306\nuser = mysql\ntmpdir = /tmp": "configuration",
		"10.0.0.1 was down yesterday":                                         "notes",
		"PK\x03\x04\x00xl/workbook.xml":                                       "xlsx",
		"Hello, world.\nThe servers have moved.\nRegards":                     "prose",
	} {
		_, err := Options{SkipInvalid: true}.Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), readKinds) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestRead_listsThatResembleOtherKinds(t *testing.T) {
	for _, text := range []string{
		"Host\tIP\nweb1\t10.0.0.1",
		"10.0.0.1 dev dev.example.org\n10.0.0.2 db1",
		"search 10.0.0.1",
		"[web]\nweb1\n[web:vars]\na=1\nb=2\nc=3\nd=4",
		"all:\n  hosts:\n    web1:\n  vars:\n    targets: [a]\n    zone: |\n      @ IN SOA a b",
		`{"all": {"hosts": {"web1": null}}}`,
	} {
		if _, err := Read(strings.NewReader(text)); err != nil {
			t.Errorf("Read(%q): %v, want no error", text, err)
		}
	}
}
