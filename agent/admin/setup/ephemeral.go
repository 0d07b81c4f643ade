package setup

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// keyEphemeral is the configuration key that makes a node temporary.
const keyEphemeral = "ephemeral"

// SetEphemeral makes Join write ephemeral, unless value is "".
func (s *Server) SetEphemeral(value string) error {
	if value == "" {
		return nil
	}
	if value == "never" {
		return fmt.Errorf("--ephemeral never is the default: to make a temporary node permanent, remove ephemeral from %s "+
			"and restart its agent", s.ConfigFile)
	}
	if awa.CheckEphemeral(words.WithoutDays(value)) != nil {
		return fmt.Errorf("--%w", awa.CheckEphemeral(value))
	}
	old := s.file.Text(keyEphemeral)
	switch {
	case durationOf(old) == durationOf(value):
		return nil
	case !s.maySet(keyEphemeral):
		return fmt.Errorf("%s has a different ephemeral, %s: change it there", s.ConfigFile, old)
	}
	s.set(setting{keyEphemeral, strconv.Quote(words.WithoutDays(value))})
	return nil
}

// ephemeralNeedsRestart reports whether the agent has yet to apply ephemeral. After an interrupted run, the
// configuration has the setting already.
func (s *Server) ephemeralNeedsRestart() bool {
	return slices.ContainsFunc(s.written, func(w setting) bool { return w.key == keyEphemeral }) || s.isPending(keyEphemeral)
}

// durationOf returns the value of a time such as 72h or 3d, or 0 if it is invalid.
func durationOf(text string) time.Duration {
	d, _ := words.ParseDuration(text)
	return d
}
