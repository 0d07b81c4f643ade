package awa

import (
	"encoding/json"
	"testing"
)

func TestParsePorts(t *testing.T) {
	for text, want := range map[string]string{
		"22, 443,22": "22,443", "1,2,3,4,5,6,7,8": "1,2,3,4,5,6,7,8", "1,2,3,4,5,6,7,8,9": "", "22,": "",
	} {
		ports, err := ParsePorts(text)
		if got := PortsText(Node{}.WithTCP(ports).TCP()); got != want || (err != nil) != (want == "") {
			t.Errorf("ParsePorts(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
	for value, valid := range map[string]bool{`null`: true, `[]`: false, `"22"`: false, `[1,2,3,4,5,6,7,8,9]`: false} {
		e := Edit{Action: Create, Data: []byte(`{"name":"a","host":"h","port":1,"tcp":` + value + `}`)}
		if err := e.Check(); (err == nil) != valid {
			t.Errorf("Check with the ports %s = %v, want valid: %t", value, err, valid)
		}
	}
}

func TestNode_agentTakesOverImported(t *testing.T) {
	imported := Node{Extra: map[string]json.RawMessage{KeyImported: []byte(`"hosts"`)}}.WithTCP([]Port{22})
	taken := imported
	taken.UID = testUID
	if imported.Imported() != "hosts" || taken.Imported() != "" || taken.TCP() != nil {
		t.Errorf("sources %q and %q, ports %v", imported.Imported(), taken.Imported(), taken.TCP())
	}
	if n := CountAgents([]NodeStatus{{Node: imported}, {Node: taken}, {}}); n != 2 {
		t.Errorf("%d agents, want 2", n)
	}
}
