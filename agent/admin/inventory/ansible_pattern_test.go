package inventory

import "testing"

var ansiblePatternCases = map[string]ansibleCase{
	"capitals":       {text: "db-[A:C]", want: "db-A; db-B; db-C"},
	"both cases":     {text: "db-[z:A]", want: "db-z; db-A"},
	"no start":       {text: "web[:2]", want: "web0; web1; web2"},
	"strides":        {text: "w[08:12:3][a:d:2]:23", want: "w08a :23; w08c :23; w11a :23; w11c :23"},
	"a range first":  {text: "[1:2].a[1:1]:23", want: "1.a1 :23; 2.a1 :23"},
	"IPv4":           {text: "10.0.0.[9:10]", want: "10.0.0.9; 10.0.0.10"},
	"IPv6":           {text: "fd00::[a:b]\nfd00::1:22", want: "fd00--a fd00::a; fd00--b fd00::b; fd00--1-22 fd00::1:22"},
	"IPv6 and port":  {text: "[fd00::[1:2]]:23", want: "fd00--1 fd00::1 :23; fd00--2 fd00::2 :23"},
	"a long stride":  {text: "w[1:99999999:99999990]", want: "w1; w99999991"},
	"huge":           {text: "w[1:99999999]", err: "line 1: a cluster can have at most 20000 nodes"},
	"beyond 64 bits": {text: "w[0:99999999999999999999999]", err: "at most 20000 nodes"},
	"huge together":  {text: "w[1:999]-[1:999]", err: "at most 20000 nodes"},
	"backward":       {text: "w[3:1]", err: "ends before it starts"},
	"a dash":         {text: "[web]\nw[1-3]", err: `line 2: "[1-3]" is not a range`},
	"stride 0":       {text: "w[1:3:0]", err: "is not a range"},
	"not closed":     {text: "[web]\nw[1:3", err: "is not a range"},
}

func TestAnsible_Patterns(t *testing.T) {
	for name, c := range ansiblePatternCases {
		t.Run(name, c.run)
	}
}
