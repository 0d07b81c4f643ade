package inventory

import "testing"

var ansibleINICases = map[string]ansibleCase{
	"# within quotes":     {text: `a n="rack #4" m='#' o=\# ansible_host=b # ansible_port=1`, want: "a b"},
	"# within a word":     {text: "a ansible_host=10.0.0.6#old ansible_port=1", want: "a 10.0.0.6"},
	"quoted assignments":  {text: `"a" n="x\" ansible_port=1" m='\' "ansible_host"=b'c'`, want: "a bc"},
	"any variable name":   {text: "a\nb node-role=x", want: "a; b"},
	"literals":            {text: `a ansible_host="'b'" ansible_port=0x17` + "\nc ansible_port=023", want: "a b :23; c :23"},
	"group variables":     {text: "a\n[all:vars]\nansible_host = 'b' # c\nansible_port=23 # d\nn=it's", want: "a b :23"},
	"one variable a line": {text: "a\n[all:vars]\nn=x ansible_port=1", want: "a"},
	"any group name":      {text: "[a/b+c] # d\nh\n[p:children]\na/b+c # e", want: "h =a/b+c [a/b+c p]"},
	"an open quote":       {text: "a ansible_password='s3cret", err: "line 1: a quote is not closed"},
	"a stray word":        {text: "a ansible_password=my s3cret", err: "line 1: it is not one name followed by KEY=VALUE"},
	"a bare template":     {text: "a ansible_host={{ ip }}", err: "is a template, which is not evaluated"},
	"a wrong section":     {text: "[a]\nh\n[a:var]\nx=s3cret", err: "line 3: it is not [GROUP]"},
	"a space in a group":  {text: "[my servers]\nh", err: "line 1: it is not [GROUP]"},
	"a host in vars":      {text: "[a]\nh\n[a:vars]\ni", err: "line 4: it is not KEY=VALUE"},
	"a variable in hosts": {text: "[a]\nh\npassword=s3cret", err: "line 3: it is a variable without a host"},
	"a YAML marker":       {text: "---\n[a]\nh", err: "line 1: --- starts YAML"},
	"a wrong child":       {text: "[a]\nh\n[b:children]\na x=s3cret", err: "line 4: it is not a group name"},
}

func TestAnsible_INI(t *testing.T) {
	for name, c := range ansibleINICases {
		t.Run(name, c.run)
	}
}
