package service

import (
	"bytes"
	"log/slog"
	"testing"

	"are-we-alive/agent/config"
)

func TestJournalHandler(t *testing.T) {
	var out bytes.Buffer
	s := Service{Config: &config.Config{}}
	s.LogLevel = "debug"
	log := slog.New(s.logHandler(&out, true))
	log.Debug("a")
	log.Info("b")
	log.Warn("level=DEBUG\nc")
	log.Error("d")
	want := `<7>level=DEBUG msg=a
<6>level=INFO msg=b
<4>level=WARN msg="level=DEBUG\nc"
<3>level=ERROR msg=d
`
	if got := out.String(); got != want {
		t.Errorf("the journal gets\n%s\nwant\n%s", got, want)
	}
}
