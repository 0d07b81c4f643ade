package consensus

import (
	"bytes"
	"testing"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"

	"github.com/hashicorp/raft"
)

// A vote that can't be kept must not be given: the goroutine that asked for it
// ends, and the agent stops.
func TestRaftLog_DiskFails(t *testing.T) {
	st := testlist.Open(t)
	failed := make(chan error, 1)
	l := raftLog{disk: st, fail: func(err error) { failed <- err }}
	testaid.NoError(t, st.Close())
	ended := make(chan bool, 1)
	voted := false
	go func() {
		defer func() { ended <- true }()
		l.Set([]byte("CurrentTerm"), bigEndian(1))
		voted = true
	}()
	<-ended
	if voted {
		t.Error("it went on")
	}
	if err := <-failed; err == nil {
		t.Error("the agent was not told to stop")
	}
}

func FuzzDecodeLog(f *testing.F) {
	f.Add([]byte{})
	f.Add(encodeLog(&raft.Log{Term: 3, Type: raft.LogCommand, Data: []byte("data")}))
	f.Add(encodeLog(&raft.Log{Term: 3, Extensions: []byte("more"), Data: []byte("data")}))
	f.Add(bytes.Repeat([]byte{255}, 40))
	f.Fuzz(func(t *testing.T, b []byte) {
		var l raft.Log
		if err := decodeLog(5, b, &l); err != nil {
			return
		}
		if !bytes.Equal(encodeLog(&l), b) {
			t.Errorf("%x became %+v", b, l)
		}
	})
}
