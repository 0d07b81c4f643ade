package sim

import (
	"fmt"
	"reflect"
	"strings"
	"time"
)

// story is what a test has done to a world, as Go code. What the agents did meanwhile is in its comments.
type story struct {
	lines  []string
	waited time.Duration // since the last call
}

// code returns the story as the body of a test.
func (s *story) code(o Options) string {
	s.endWait()
	return fmt.Sprintf("sim.Run(t, %s, func(w *sim.World) {\n\t%s\n})", literal(o), strings.Join(s.lines, "\n\t"))
}

func (s *story) endWait() {
	if s.waited > 0 {
		s.lines = append(s.lines, "w.Advance("+literal(s.waited)+")")
		s.waited = 0
	}
}

// tell adds the call of a method to the story.
func (w *World) tell(method string, args ...any) {
	var literals []string
	for _, arg := range args {
		if text := literal(arg); text != "" {
			literals = append(literals, text)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.story.endWait()
	line := fmt.Sprintf("w.%s(%s) // %d s", method, strings.Join(literals, ", "), w.second(time.Now()))
	w.story.lines = append(w.story.lines, line)
}

// remark adds a comment to the story.
func (w *World) remark(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.remarkLocked(format, args...)
}

func (w *World) remarkLocked(format string, args ...any) {
	line := fmt.Sprintf("// %.1f s: %s", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
	w.story.lines = append(w.story.lines, line)
}

// literal returns an argument as Go code. A slice of strings is the rest of the arguments.
func literal(arg any) string {
	switch arg := arg.(type) {
	case time.Duration:
		if arg%time.Second == 0 {
			return fmt.Sprintf("%d*time.Second", arg/time.Second)
		}
		return fmt.Sprintf("%d*time.Millisecond", arg.Milliseconds())
	case uint64:
		return fmt.Sprint(arg)
	case []string:
		var all []string
		for _, text := range arg {
			all = append(all, literal(text))
		}
		return strings.Join(all, ", ")
	case Options, Channel:
		var fields []string
		for field, value := range reflect.ValueOf(arg).Fields() {
			if !value.IsZero() {
				fields = append(fields, field.Name+": "+literal(value.Interface()))
			}
		}
		return fmt.Sprintf("%T{%s}", arg, strings.Join(fields, ", "))
	}
	return fmt.Sprintf("%#v", arg)
}
