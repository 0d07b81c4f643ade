package watch

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// linesMost is how many changes of one kind a sweep logs individually. Above that, it logs one summary line and
// moves the individual lines to the debug level.
const linesMost = 10

// log logs changes, except for a previously unknown node that is online.
func (w *Watcher) log(changes []change) {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c change) bool {
		return c.event.Kind == awa.EventOnline && c.event.Before == ""
	})
	alike := map[string][]string{} // node names by message
	for _, c := range changes {
		_, message, _ := messages(c.event.Kind)
		alike[message] = append(alike[message], c.status.Node.Name)
	}
	for _, c := range changes {
		level, message, many := messages(c.event.Kind)
		if names := alike[message]; len(names) > linesMost {
			if names[0] == c.status.Node.Name {
				w.cfg.Log.Log(context.Background(), level, many, "count", len(names), "first",
					strings.Join(names[:linesMost], ", "))
			}
			level = slog.LevelDebug
		}
		if w.cfg.Log.Enabled(context.Background(), level) {
			w.cfg.Log.LogAttrs(context.Background(), level, message, c.attrs()...)
		}
	}
}

// messages returns the log level of an event kind, and its messages for one node and for many.
func messages(kind awa.EventKind) (level slog.Level, one, many string) {
	switch kind {
	case "":
		return slog.LevelInfo, "the agent of a node is being restarted", "the agents of many nodes are being restarted"
	case awa.EventOnline:
		return slog.LevelInfo, "node is back online", "many nodes are back online"
	case awa.EventRestarted:
		return slog.LevelInfo, "the agent of a node was restarted", "the agents of many nodes were restarted"
	case awa.EventRebooted:
		return slog.LevelInfo, "a node's server was rebooted", "many servers were rebooted"
	case awa.EventStopped:
		return slog.LevelInfo, "the agent of a node says that it is being stopped",
			"the agents of many nodes say that they are being stopped"
	case awa.EventFlapping:
		return slog.LevelWarn, "node is flapping: its changes are in this log alone until it has settled",
			"many nodes are flapping: their changes are in this log alone until they have settled"
	case awa.EventSettled:
		return slog.LevelInfo, "node has settled", "many nodes have settled"
	case awa.EventMismatch:
		return slog.LevelWarn, "what answers at the node's address is not accepted as its agent",
			"what answers at the addresses of many nodes is not accepted as their agents"
	case awa.EventUnreachable:
		return slog.LevelWarn, "node answers only other agents", "many nodes answer only other agents"
	}
	return slog.LevelWarn, "node is offline", "many nodes are offline"
}

// attrs returns the log attributes of the change.
func (c change) attrs() []slog.Attr {
	st, e := c.status, c.event
	attrs := []slog.Attr{slog.String("node", st.Node.Name), slog.String("addr", st.Node.Addr())}
	switch {
	case e.Kind == awa.EventStopped, e.Kind == awa.EventFlapping, e.Kind == awa.EventSettled:
		attrs = append(attrs, slog.String("why", e.Why))
	case st.Verdict != awa.Online:
		attrs = append(attrs, slog.String("stage", string(st.Stage)), slog.String("error", st.Error))
	}
	if st.Goodbye != nil {
		attrs = append(attrs, slog.String("stopped", st.Goodbye.Reason.String()))
	}
	if st.Told > 0 {
		attrs = append(attrs, slog.Int("others_told", st.Told))
	}
	if st.Asked > 0 {
		attrs = append(attrs, slog.Int("others_asked", st.Asked))
	}
	if len(st.SeenBy) > 0 {
		attrs = append(attrs, slog.String("seen_by", strings.Join(st.SeenBy, ", ")))
	}
	switch {
	case e.Away > 0:
		attrs = append(attrs, slog.Duration("away", time.Duration(e.Away).Round(time.Millisecond)))
	case e.Lasted > 0:
		attrs = append(attrs, slog.Duration("after", time.Duration(e.Lasted).Round(time.Millisecond)))
	}
	return attrs
}
