package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/influxdata/line-protocol/v2/lineprotocol"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Influx writes the result as Influx line protocol: one awa_cluster line, an awa_health line for each active health
// code, an awa_node line for each node, and an awa_check line for each local check. docs/reference/fields.md lists
// their tags and fields. If no agent answered, the only line is awa_cluster.
//
// Timestamps are the check's time in nanoseconds. They come from the local clock, because a wrong or false agent time
// could hide the lines or overflow the format.
func Influx(w io.Writer, r Result) error {
	e := &encoder{result: &r}
	if r.Status == nil {
		unansweredPoints.write(e, nil, nil)
	} else {
		e.writeStatus(r.Status)
		if r.ShowMesh {
			e.writeMatrix(r.Matrix())
		}
	}
	if err := e.Err(); err != nil {
		return fmt.Errorf("write line protocol: %w", err)
	}
	_, err := w.Write(e.Bytes())
	return err
}

// encoder writes the points of a result.
type encoder struct {
	lineprotocol.Encoder
	result *Result
}

func (e *encoder) writeStatus(st *awa.ClusterStatus) {
	clusterPoints.write(e, st, nil)
	for i := range e.result.health {
		healthPoints.write(e, &e.result.health[i], nil)
	}
	for i := range st.Nodes {
		nodePoints.write(e, &st.Nodes[i], st.Nodes[i].Node.Labels)
	}
	for _, n := range st.Nodes {
		for _, c := range n.Checks {
			if c.State != awa.CheckPending {
				checkPoints.write(e, nodeCheck{c, n.Node.Name, e.result.silenceOf(&n, c.Code())}, nil)
			}
		}
	}
}

// reason says why a node is not online, and what other agents report about it.
func (r Result) reason(n awa.NodeStatus) string {
	why := n.Failure()
	if n.Goodbye != nil && n.Verdict == awa.Offline && n.Web == nil {
		why = n.Goodbye.Text(r.clock(n.Goodbye.At))
	}
	why = n.ReasonOf(cmp.Or(r.Status.Agent, "the agent asked"), why)
	if n.Flapping > 0 {
		why += ", " + flappingText(n)
	}
	return why
}

// measurement declares the points that are written for subjects of the type T.
type measurement[T any] struct {
	name    string
	help    string      // sentences in Markdown, one on each line
	columns []column[T] // without commonColumns; the fields are written in this order
}

// column declares a tag or a field. Exactly one of its functions is set.
type column[T any] struct {
	columnKey
	tagValue   func(*Result, T) string                     // "" omits the tag
	fieldValue func(*Result, T) (lineprotocol.Value, bool) // false omits the field
}

// columnKey is a column's row in the reference.
type columnKey struct {
	name, kind, help string
	isUnreserved     bool // a label can have the same name as a tag
}

// unreserved returns a field whose name labels keep as their tag. Every new field of awa_node needs that, because a
// renamed tag would end the series of users who have such a label.
func (c column[T]) unreserved() column[T] {
	c.isUnreserved = true
	return c
}

// schema is a measurement's part of the reference.
type schema struct {
	name, help string
	keys       []columnKey
}

func (m measurement[T]) schema() schema {
	return schema{m.name, m.help, keysOf(m.columns)}
}

func keysOf[T any](columns []column[T]) []columnKey {
	return each(columns, func(c column[T]) columnKey { return c.columnKey })
}

// tag declares a tag, which is omitted if its value is empty.
func tag[T any](name, help string, value func(*Result, T) string) column[T] {
	return column[T]{name: name, kind: "tag", help: help, tagValue: value}
}

// fieldType lists the types of a field's value. A float must be finite.
type fieldType interface {
	string | bool | int | int64 | uint64 | float64 | time.Duration
}

// field declares a field that every point has.
func field[T any, V fieldType](name, help string, value func(*Result, T) V) column[T] {
	return optional(name, help, func(r *Result, subject T) (V, bool) { return value(r, subject), true })
}

// optional declares a field that a point has only if value returns true.
func optional[T any, V fieldType](name, help string, value func(*Result, T) (V, bool)) column[T] {
	var zero V
	_, kind := encodeValue(zero)
	encode := func(r *Result, subject T) (lineprotocol.Value, bool) {
		v, isSet := value(r, subject)
		encoded, _ := encodeValue(v)
		return encoded, isSet
	}
	return column[T]{name: name, kind: kind, help: help, fieldValue: encode}
}

// encodeValue returns a value as it is stored, and the name of its type in the reference.
func encodeValue[V fieldType](value V) (encoded lineprotocol.Value, kind string) {
	switch v := any(value).(type) {
	case string:
		return lineprotocol.MustNewValue(words.OneLine(v)), "string"
	case bool: // as a number, because most readers can't add booleans up
		if v {
			return lineprotocol.IntValue(1), "1 or 0"
		}
		return lineprotocol.IntValue(0), "1 or 0"
	case int:
		return lineprotocol.IntValue(int64(v)), "integer"
	case int64:
		return lineprotocol.IntValue(v), "integer"
	case uint64:
		return lineprotocol.IntValue(int64(min(v, math.MaxInt64))), "integer"
	case time.Duration:
		return lineprotocol.MustNewValue(v.Seconds()), "seconds"
	}
	return lineprotocol.MustNewValue(value), "float"
}

// write writes the point of a subject. labels become further tags.
func (m measurement[T]) write(e *encoder, subject T, labels map[string]string) {
	status := e.result.Status
	common := commonColumns
	if status == nil {
		common = nil
	}
	tags := map[string]string{}
	collectTags(tags, e.result, common, status)
	collectTags(tags, e.result, m.columns, subject)
	for key, value := range labels {
		if awa.CheckName(key) == nil { // our agents never send an invalid key
			tags[labelTag(key)] = value
		}
	}
	e.StartLine(m.name)
	e.addTags(tags)
	addFields(e, common, status)
	addFields(e, m.columns, subject)
	e.EndLine(e.result.at)
}

func collectTags[T any](tags map[string]string, r *Result, columns []column[T], subject T) {
	for _, c := range columns {
		if c.tagValue != nil {
			tags[c.name] = c.tagValue(r, subject)
		}
	}
}

func (e *encoder) addTags(tags map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(tags)) { // as the format wants them
		value, escapes := strings.CutSuffix(words.OneLine(tags[key]), `\`)
		if escapes {
			value += "?" // a tag can't end with a backslash
		}
		if value != "" { // or be empty
			e.AddTag(key, value)
		}
	}
}

func addFields[T any](e *encoder, columns []column[T], subject T) {
	for _, c := range columns {
		if c.fieldValue == nil {
			continue
		}
		if value, isSet := c.fieldValue(e.result, subject); isSet {
			e.AddField(c.name, value)
		}
	}
}

// labelPrefix keeps labels from colliding with built-in tags and fields.
const labelPrefix = "label_"

// nodeKeys are the tags and fields of awa_node.
var nodeKeys = slices.Concat(keysOf(commonColumns), keysOf(nodePoints.columns))

// labelTag returns a label's tag key, which differs from the keys of all other labels, tags and reserved fields.
func labelTag(key string) string {
	isTaken := slices.ContainsFunc(nodeKeys, func(k columnKey) bool { return k.name == key && !k.isUnreserved })
	if isTaken || key == "time" || strings.HasPrefix(key, labelPrefix) { // time is InfluxDB's own
		return labelPrefix + key
	}
	return key
}
