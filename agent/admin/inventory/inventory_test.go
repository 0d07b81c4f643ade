package inventory

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files/bom"
)

const two = "web1 10.0.0.1; db1 10.0.0.2"

// samples are lists, and their servers or a part of the error.
var samples = map[string]struct{ text, want, err string }{
	"hosts": {text: "# ours, all\n127.0.0.1\tlocalhost\n127.0.1.1 me\n::1 ip6-localhost\nfe00::0 ip6-localnet\n\n" +
		"10.0.0.1 web1.example.org web1 # front\n10.0.0.2\tdb1\nfd00::2 db1\n0.0.0.0 ads.example\n", want: two},
	"names": {text: "web1\n\n  server # it's \"old\"\nWEB1\ndb1:5432\n10.0.0.3\nfd00::1",
		want: "web1 web1; server server; db1 db1 5432; 10.0.0.3 10.0.0.3; fd00--1 fd00::1"},
	"names below a title": {text: "Our servers\nHostname\nweb1\n", want: "web1 web1"},
	"blanks":              {text: "web1 10.0.0.1\ndb1  10.0.0.2", want: two},
	"no header":           {text: "web1, 10.0.0.1\n10.0.0.2,db1,\nweb1,10.0.0.1", want: two},
	"no header, ports":    {text: "web1\t10.0.0.1\t22,443\ndb1\t\t5432", want: "web1 10.0.0.1 22,443; db1 db1 5432"},
	"spreadsheet": {text: "sep=;\nServers;;\n;;\nIP Address;Host name;Password\n10.0.0.1;web1;a,b\n;;\n10.0.0.2;db1;\"x;\ny\"",
		want: two},
	"labels": {text: "name,host,ports,Rack\nweb1,w.example,\"80, 443\",Rack #3",
		want: "web1 w.example 80,443 map[rack:Rack #3]"},
	"INI": {text: "; ours\nlocalhost\nmail:2525\n[web]\nweb[08:10:2] x='a b'\n[db]\ndb-[a:a] ansible_ssh_host=\"10.0.0.2\"\n" +
		"web08\n[prod:children]\nweb\n[prod:vars]\nansible_port = 2222\n[all:vars]\nansible_port=23",
		want: "mail mail 2525; web08 web08 2222 map[group:web]; web10 web10 2222 map[group:web]; db-a 10.0.0.2 23 map[group:db]"},
	"YAML": {text: "all:\n  vars: {ansible_port: &p 23, secret: !vault x}\n  hosts:\n    mail:\n  children:\n    web:\n" +
		"      hosts:\n        web1: &w\n          ansible_host: 10.0.0.1\n        web[2:2]: {<<: *w, ansible_port: *p}\n",
		want: "mail mail 23; web1 10.0.0.1 23 map[group:web]; web2 10.0.0.1 23 map[group:web]"},

	"hosts with a shared alias": {text: "10.0.0.3 db1.prod db1\n10.0.0.4 db1.test db1\nfd00::4 db1.test db1\n10.0.0.5 db1",
		want: "db1.prod 10.0.0.3; db1.test 10.0.0.4; db1 10.0.0.5"},
	"shared first name": {text: "10.0.0.1 all web1\n10.0.0.2 all db1", want: two},
	"second address":    {text: "10.0.0.1 web1.x web1\n10.0.0.9 web1.x web1\n10.0.0.2 db1", want: two},
	"hypervisor first":  {text: "Node,Name,IP\npve1,web1,10.0.0.1\npve1,db1,10.0.0.2", want: two},
	"NetBox": {text: "Name,Status,Primary IP\nAP 01,Active,10.0.0.2/24\nsw2,Active,2001:db8::2/64\nsw3,Planned,—",
		want: "AP-01 10.0.0.2; sw2 2001:db8::2; sw3 sw3"},
	"unknown titles": {text: "Name,iLO,Runs on,v4address,Service IP\nweb1,10.0.9.1,10.0.8.1,10.0.0.1,10.0.7.1\n" +
		"db1,10.0.9.2,10.0.8.1,,10.0.0.2", want: two},
	"port 0": {text: "name,ip,port\nweb1,10.0.0.1,0\ndb1,10.0.0.2,0", want: two},
	"long name": {text: "name,ip\n" + strings.Repeat("x", 70) + ",10.0.0.1",
		want: strings.Repeat("x", 54) + "-8c28fe39 10.0.0.1"},
	"prefixes without a header": {text: "web1,10.0.0.1/24\ndb1,10.0.0.2/31", want: two},
	"Markdown":                  {text: "| Host | IP |\n|---|:-:|\n| web1 | 10.0.0.1 |\n| db1 | 10.0.0.2 fd00::2 |", want: two},

	"unknown title": {text: "name,v4address\nweb1,10.0.0.1\ndb1,10.0.0.2\ndb1,10.0.0.2", want: two},
	"EC2": {text: "Name,Instance ID,Public IPv4 address,Private IP address\nweb1,i-1,10.0.0.1,10.1.0.1\ndb1,i-2,–,10.0.0.2",
		want: two},
	"gcloud": {text: "NAME,ZONE,INTERNAL_IP,EXTERNAL_IP\nweb1,a,10.0.0.1,192.0.2.1\ndb1,a,10.0.0.2,", want: two},
	"addresses of others": {text: "Hostname;Net;Parent;iLO;Service IP\nweb1;10.1.0.0/24;10.2.0.1;10.3.0.1;10.0.0.1\n" +
		"db1;10.4.0.0/24;10.2.0.1;10.3.0.2;10.0.0.2", want: two},
	"cloud consoles":        {text: "Name,Networks\nweb1,10.0.0.1 (nic0)\ndb1,\"private=10.0.0.2, 192.0.2.1\"", want: two},
	"stopped machine":       {text: "Name,IP,Hypervisor\nweb1,,10.0.9.1", want: "web1 web1"},
	"gateway of one server": {text: "name,gateway\nweb1,10.0.0.254", want: "web1 web1"},
	"known host name first": {text: "name,host,backup\nweb1,w.example,10.1.0.1", want: "web1 w.example"},
	"text among addresses":  {text: "name,v4\nweb1,10.0.0.1\ndb1,10.0.0.2\nsw3,by DHCP", want: two + "; sw3 sw3"},
	"None as a label":       {text: "name,role\nweb1,None", want: "web1 web1  map[role:None]"},
	"known title first": {text: "name,backup,host\nweb1,10.1.0.1,10.0.0.1\ndb1,10.0.0.2,",
		want: two},

	"hypervisor beside an empty address": {text: "VM,Primary IP Address,Host\nweb1,10.0.0.1,esx1.test\nweb2,,esx1.test",
		want: "web1 10.0.0.1; web2 web2"},
	"every machine is off": {text: "Name,IP,Host\nweb1,,esx1.test\nweb2,,esx2.test", want: "web1 web1; web2 web2"},
	"hypervisor beside an unknown title": {text: "VM,Host,Guest IP\nweb1,10.0.9.1,10.0.0.1\nweb2,10.0.9.2,",
		want: "web1 10.0.0.1; web2 web2"},
	"shared host beside an unknown title": {text: "Name,Host,Guest IP\nweb1,esx1,10.0.0.1\nweb2,esx1,",
		want: "web1 10.0.0.1; web2 web2"},
	"hypervisor beside a DNS name": {text: "VM,DNS Name,Host\nweb1,w.test,esx1\nweb2,,esx1", want: "web1 w.test; web2 web2"},
	"hypervisor beside an empty name": {text: "Hostname,IP,Host\nweb1,10.0.0.1,esx1\n,10.0.0.2,esx1",
		want: "web1 10.0.0.1; 10.0.0.2 10.0.0.2"},
	"found by its full name": {text: "VM,DNS Name,IP\nweb1,web1.test,10.0.0.1\nweb2,web2.test,\nweb3,old.test,",
		want: "web1 10.0.0.1; web2 web2.test; web3 old.test"},
	"name server":           {text: "Name,IP,DNS\nweb1,10.0.0.1,10.0.9.1\nweb2,,10.0.9.1", want: "web1 10.0.0.1; web2 web2"},
	"second address column": {text: "Name,IP Address,Management IP\nweb1,10.0.0.1,10.1.0.1\ndb1,,10.0.0.2", want: two},
	"hypervisor's address": {text: "Name,IP,Host IP\nweb1,10.0.0.1,10.0.9.1\nweb2,,10.0.9.2",
		want: "web1 10.0.0.1; web2 web2"},
	"empty address column": {text: "name,ip,fqdn\nweb1,,w.test", want: "web1 w.test"},

	"tabs, the address first": {text: "ip\tname\tnotes\n10.0.0.1\tweb1\ta b\n10.0.0.2\tdb1\tc", want: two},

	"row numbers":               {text: "#,Name\n1,app1.test", want: "app1.test app1.test"},
	"row numbers and addresses": {text: "Servers\n# ours\n# ;Name;IP\n1;web1;10.0.0.1\n#2;old;\n3;db1;10.0.0.2", want: two},
	"row numbers with tabs":     {text: "#\tIP\tName\n7\t10.0.0.1\tweb1\n9\t10.0.0.2\tdb1", want: two},
	"row numbers in Markdown": {text: "| # | Name | IP |\n|-|-|-|\n| 1 | web1 | 10.0.0.1 |\n| 2 | db1 | 10.0.0.2 |",
		want: two},
	"row without a number":         {text: "#,Name,IP\n,web1,10.0.0.1\n2.0,db1,10.0.0.2", want: two},
	"row numbers as IDs":           {text: "#ID,Name,Rack,IP\n7,web1,,10.0.0.1\n9,db1,,10.0.0.2", want: two},
	"row numbers without a header": {text: "#,Rechner,Adresse\n1,web1,10.0.0.1\n2,db1,10.0.0.2", want: two},
	"numbers as names":             {text: "# name,ip\n101,10.0.0.1", want: "101 10.0.0.1"},
	"comment with titles":          {text: "#\tname\tip\nweb1\t10.0.0.1\ndb1\t10.0.0.2", want: two},
	"comment below the header":     {text: "No,Name,IP\n# rack, name\n1,web1,10.0.0.1\n2,db1,10.0.0.2", want: two},

	"passive devices": {text: "Name,Role,IP Address\nPanel 1,,\nPDU/A,,\n,Panel,\nsw1,,192.0.2.1\nPanel 2,,-",
		want: "sw1 192.0.2.1"},
	"mistyped address":             {text: "Name,IP\nPanel 1,\nsw1,192.0.2.256", err: "line 3: "},
	"mistyped under another title": {text: "name,v4\na,10.0.0.1\nb,10.0.0.2\nc,10.0.0.256", err: "line 4: "},
	"address in the name column":   {text: "Name,IP\nsw1,192.0.2.1\nsw2 192.0.2.2", err: "line 3: "},

	"network":                  {text: "10.0.0.0/24", err: "line 1: 10.0.0.0/24 is a network"},
	"space without an address": {text: "name,ip\nAP 01,", err: "names no server (ignored 1 row"},

	"empty":              {text: "# nothing\n", err: "names no server"},
	"binary":             {text: "PK\x03\x04\x00\x00", err: "not a text file"},
	"two wrong lines":    {text: "web1\n$(x)\nweb2\n10.0.0.256", err: "IP address\nline 4: \"10.0.0.256\" is not an IPv4"},
	"two addresses":      {text: "web1,10.0.0.1\nweb1,10.0.0.2", err: "line 2: web1 has another address or port in line 1"},
	"unknown header":     {text: "Rechner;Adresse\nweb1;10.0.0.1", err: "line 1: the header has no known title"},
	"title alone":        {text: "Servers\nweb1;10.0.0.1", err: "line 1: "},
	"too many cells":     {text: "name,port\nweb1,80,443", err: "line 2: it has 3 cells"},
	"open quote":         {text: "name,ip\n\"web1,10.0.0.1\ndb1,10.0.0.2", err: "line 2: "},
	"hosts without name": {text: "10.0.0.1 web1\n10.0.0.2", err: "line 2: "},
	"huge range":         {text: "[web]\nw[1:999]-[1:999]", err: "line 2: a cluster can have at most"},
	"template":           {text: "web1 ansible_host='{{ ip }}'", err: "line 1: "},
	"YAML list":          {text: "all:\n  hosts:\n    - web1", err: "line 3: groups, hosts"},
	"YAML indentation":   {text: "all:\n  hosts:\n  web2:", err: "is not hosts, vars or children"},
}

func TestRead_refusesUnmarkedUTF16(t *testing.T) {
	if _, err := Read(strings.NewReader("w\x00e\x00b\x00")); !errors.Is(err, bom.ErrUnmarkedUTF16) {
		t.Errorf("got %v, want %v", err, bom.ErrUnmarkedUTF16)
	}
}

func TestRead(t *testing.T) {
	for name, test := range samples {
		windows := strings.ReplaceAll(test.text, "\n", "\r\n")
		wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
		for form, text := range map[string]string{"plain": test.text, "Windows": "\ufeff" + windows, "UTF-16": wide,
			"Latin-1": test.text + "\n# B\xfcro"} {
			l, err := Read(strings.NewReader(text))
			if err != nil {
				if test.err == "" || !strings.Contains(err.Error(), test.err) {
					t.Errorf("%s, %s: Read: %v, want the error %q", name, form, err, test.err)
				}
				continue
			}
			var all []string
			for _, s := range l.Servers {
				text := fmt.Sprintf("%s %s %s %v", s.Name, s.Host, awa.PortsText(s.Ports), s.Labels)
				all = append(all, strings.TrimSpace(strings.TrimSuffix(text, "map[]")))
			}
			if got := strings.Join(all, "; "); got != test.want {
				t.Errorf("%s, %s: as %s it has %q", name, form, l.Format, got)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, test := range samples {
		f.Add(test.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Read(strings.NewReader(text))
		if err != nil {
			return
		}
		for _, s := range l.Servers {
			if err := (awa.Node{ID: 1, Name: s.Name, Host: s.Host, Port: 1, Labels: s.Labels}).Check(); err != nil {
				t.Error(err)
			}
		}
	})
}
