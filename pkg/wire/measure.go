package wire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// A limit on an answer's bytes doesn't limit the memory for decoding it: the three bytes "{}," become a node of half a
// kilobyte. This file measures an answer against the type that it is decoded into, before anything is allocated. The
// sizes come from the types, so a new field or call needs no entry here.

// The errors of Measure. ErrElements is part of both.
var (
	ErrElements = errors.New("its answer has too many elements")
	ErrTooMany  = fmt.Errorf("%w: more than the %d of a full node list", ErrElements, awa.MaxRead)
	ErrTooThin  = fmt.Errorf("%w for its size", ErrElements)
)

// Limits on the memory for an answer's elements, in bytes. The densest valid parts, such as ids and empty labels, take
// about denseFactor times their text. The shortest valid node takes less than nodeFactor times its text, but the number
// of nodes is limited.
const (
	denseFactor = 4
	nodeFactor  = 17
	nodesMemory = awa.MaxRead * 2 << 10
	spareMemory = 4 << 10
)

// conditionBytes is less than the text of any awa.Condition.
const conditionBytes = 32

// Size is what an answer takes when it is decoded.
type Size struct {
	Memory int64 // bytes of its elements
	Nodes  int   // elements of the type NodeStatus
}

// Measure returns the size of text when it is decoded into the pointer to, or an error if that is more than a valid
// answer of this length needs. It doesn't validate the JSON. Values that the decoder skips or keeps as text count nothing.
func Measure(text []byte, to any) (Size, error) {
	size, err := sizeOf(text, layoutOf(reflect.TypeOf(to).Elem()))
	if err != nil {
		return Size{}, err
	}
	length := int64(len(text))
	if size.Memory > spareMemory+min(nodeFactor*length, nodesMemory+denseFactor*length) {
		return Size{}, ErrTooThin
	}
	return size, nil
}

// container is an array or object whose end has not been read.
type container struct {
	*layout
	start  int // its offset in the text
	commas int
}

// isOverfull reports whether the container has too many elements before the offset end.
func (c *container) isOverfull(end int) bool {
	if c.holds == reflect.TypeFor[awa.Condition]() { // each node can have several conditions
		return c.commas >= awa.MaxRead+(end-c.start)/conditionBytes
	}
	return c.commas >= awa.MaxRead
}

// sizeOf returns the size of text in a type with the layout root. The memory for a repeated key counts each time, because
// it is decoded each time.
func sizeOf(text []byte, root *layout) (size Size, err error) {
	open := make([]container, 1, 8)
	open[0].layout = &layout{element: root}
	var key []byte // the last string
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			end := endOfString(text, i)
			key = text[i:end]
			i = end - 1
		case '{', '[':
			inner := open[len(open)-1].child(key)
			if inner == nil {
				i = endOfContainer(text, i) - 1
				continue
			}
			size.Memory += inner.own + inner.each
			open = append(open, container{layout: inner, start: i})
		case '}', ']':
			open = open[:max(1, len(open)-1)]
		case ',':
			c := &open[len(open)-1]
			c.commas++
			size.Memory += c.each
			if c.holds == reflect.TypeFor[NodeStatus]() {
				size.Nodes = c.commas + 1
			}
			if c.isOverfull(i) {
				return Size{}, ErrTooMany
			}
		}
	}
	return size, nil
}

// endOfString returns the offset after the string that begins at start, or the length of text.
func endOfString(text []byte, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
	}
	return len(text)
}

// endOfContainer returns the offset after the array or object that begins at start, or the length of text.
func endOfContainer(text []byte, start int) int {
	depth := 0
	for i := start; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return len(text)
}

// layout describes what the decoder allocates for an array or object of one Go type.
type layout struct {
	own     int64        // bytes for the value itself, if it is behind a pointer
	each    int64        // bytes for each element
	element *layout      // of the elements of a slice, array or map; nil if they have no elements
	fields  []field      // of a struct, without those that have no elements
	holds   reflect.Type // the type of the elements of a slice
}

// field is a field of a struct, by its JSON key.
type field struct {
	key []byte
	*layout
}

// child returns the layout of an element, or nil if the decoder allocates no elements for it. quoted is its key, if it
// has one. Like the decoder, child resolves escapes and ignores case.
func (l *layout) child(quoted []byte) *layout {
	if len(l.fields) == 0 {
		return l.element
	}
	key := bytes.Trim(quoted, `"`)
	if bytes.IndexByte(key, '\\') >= 0 {
		var plain string
		json.Unmarshal(quoted, &plain) // if it fails, so does the decoder
		key = []byte(plain)
	}
	for _, f := range l.fields {
		if bytes.EqualFold(key, f.key) {
			return f.layout
		}
	}
	return nil
}

// layouts caches the results of newLayout, by reflect.Type.
var layouts sync.Map

func layoutOf(t reflect.Type) *layout {
	l, ok := layouts.Load(t)
	if !ok {
		l, _ = layouts.LoadOrStore(t, newLayout(t))
	}
	return l.(*layout)
}

// rawBytes is the size of a key and a json.RawMessage. Structs that decode themselves keep one for each element.
const rawBytes = 40

// newLayout returns the layout of t, or nil if it has no elements. t must not be recursive.
func newLayout(t reflect.Type) *layout {
	switch t.Kind() {
	case reflect.Pointer:
		l := newLayout(t.Elem())
		if l != nil {
			l.own = int64(t.Elem().Size())
		}
		return l
	case reflect.Slice:
		if t == reflect.TypeFor[json.RawMessage]() {
			return nil
		}
		return &layout{each: int64(t.Elem().Size()), element: newLayout(t.Elem()), holds: t.Elem()}
	case reflect.Array:
		return &layout{element: newLayout(t.Elem())}
	case reflect.Map:
		return &layout{each: int64(t.Key().Size() + t.Elem().Size()), element: newLayout(t.Elem())}
	case reflect.Struct:
		return newStructLayout(t)
	case reflect.Interface:
		panic("wire: the memory for an answer of the type " + t.String() + " can't be measured")
	}
	return nil
}

func newStructLayout(t reflect.Type) *layout {
	l := new(layout)
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		l.each = rawBytes
	}
	for _, f := range reflect.VisibleFields(t) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		isFlattened := f.Anonymous && key == "" // VisibleFields lists its fields too
		if !f.IsExported() || key == "-" || isFlattened {
			continue
		}
		if inner := newLayout(f.Type); inner != nil {
			l.fields = append(l.fields, field{key: []byte(cmp.Or(key, f.Name)), layout: inner})
		}
	}
	return l
}
