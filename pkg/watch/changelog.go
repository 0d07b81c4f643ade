package watch

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// linesMost is how many changes of one kind a sweep logs individually. Above that, it logs one summary line and
// moves the individual lines to the debug level.
const linesMost = 10

// logLines has the log level and message for each kind of change.
var logLines = map[awa.EventKind]struct {
	level slog.Level
	text  string
}{
	"":                   {slog.LevelInfo, "the agent of a node is being restarted"},
	awa.EventOnline:      {slog.LevelInfo, "node is back online"},
	awa.EventRestarted:   {slog.LevelInfo, "the agent of a node was restarted"},
	awa.EventRebooted:    {slog.LevelInfo, "a node's server was rebooted"},
	awa.EventStopped:     {slog.LevelInfo, "the agent of a node says that it is being stopped"},
	awa.EventSettled:     {slog.LevelInfo, "node has settled"},
	awa.EventFlapping:    {slog.LevelWarn, "node is flapping: its changes are in this log alone until it has settled"},
	awa.EventMismatch:    {slog.LevelWarn, "what answers at the node's address is not accepted as its agent"},
	awa.EventUnreachable: {slog.LevelWarn, "node answers only other agents"},
	awa.EventOffline:     {slog.LevelWarn, "node is offline"},
}

// log logs changes, except for a previously unknown node that is online.
func (w *Watcher) log(changes []change) {
	names := map[awa.EventKind][]string{}
	var news []change
	for _, c := range changes {
		if e := c.event; e.Kind != awa.EventOnline || e.Before != "" {
			news, names[e.Kind] = append(news, c), append(names[e.Kind], c.status.Node.Name)
		}
	}
	for _, c := range news {
		line := logLines[c.event.Kind]
		if alike := names[c.event.Kind]; len(alike) > linesMost {
			if alike[0] == c.status.Node.Name {
				w.cfg.Log.Log(context.Background(), line.level, "many nodes changed at once", "change", line.text,
					"count", len(alike), "first", strings.Join(alike[:linesMost], ", "))
			}
			line.level = slog.LevelDebug
		}
		w.cfg.Log.Log(context.Background(), line.level, line.text, c.attrs()...)
	}
}

// attrs returns the log attributes of the change.
func (c change) attrs() []any {
	st, e := c.status, c.event
	attrs := []any{"node", st.Node.Name, "addr", st.Node.Addr()}
	if st.Verdict != awa.Online && st.Error != "" {
		attrs = append(attrs, "stage", string(st.Stage), "error", st.Error)
	}
	if e.Why != "" {
		attrs = append(attrs, "why", e.Why)
	}
	switch {
	case e.Away > 0:
		attrs = append(attrs, "away", time.Duration(e.Away).Round(time.Millisecond))
	case e.Lasted > 0:
		attrs = append(attrs, "after", time.Duration(e.Lasted).Round(time.Millisecond))
	}
	return attrs
}
