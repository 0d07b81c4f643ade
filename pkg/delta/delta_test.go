package delta

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func answer(time int, text string) []byte {
	const form = `{"name":"web1","time":%d,"checks":[{"text":"%s"}],"channels":[{"id":"0123456789abcdef"}],"tcp":true}`
	return fmt.Appendf(nil, form, time, text)
}

// lastSize returns how many bytes the last of some messages takes.
func lastSize(messages ...[]byte) int {
	var wire bytes.Buffer
	stream := New(&wire)
	for _, message := range messages {
		wire.Reset()
		stream.Write(message)
	}
	return wire.Len()
}

func TestWrite_leavesOutWhatIsUnchanged(t *testing.T) {
	if size := lastSize(answer(999, "ok"), []byte("another call"), answer(1004, "ok")); size > 15 {
		t.Errorf("a new time takes %d bytes", size)
	}
}

func TestWrite_leavesOutPunctuation(t *testing.T) {
	withMore := lastSize([]byte(`{"times":[{"at":"1"}],"name":"web1"}`), []byte(`{"times":[{"at":"2"}],"name":"web1"}`))
	withLess := lastSize([]byte(`{"times":"1","name":"web1"}`), []byte(`{"times":"2","name":"web1"}`))
	if withMore != withLess {
		t.Errorf("a new value takes %d bytes before closing brackets, and otherwise %d", withMore, withLess)
	}
}

func TestWrite_comparesPartsOfLongMessages(t *testing.T) {
	var long []byte
	for i := range 300 {
		long = append(long, answer(i, "ok")...)
	}
	if size := lastSize(long, []byte("end"), long); size > 40 {
		t.Errorf("%d unchanged bytes take %d", len(long), size)
	}
}

func TestWrite_lengthHidesPartialGuesses(t *testing.T) {
	sizeWith := func(guess string) int { return lastSize(answer(1, "-------------------"), answer(1, guess)) }
	for _, guess := range []string{`:"0123456789abcdeX"`, `:123456789abcdef"},`} {
		if wrong := strings.Replace(guess, "123456789abcde", "XXXXXXXXXXXXXX", 1); sizeWith(guess) != sizeWith(wrong) {
			t.Errorf("%s takes %d bytes, and %s takes %d", guess, sizeWith(guess), wrong, sizeWith(wrong))
		}
	}
}

func TestRead_goesOnAfterTimeout(t *testing.T) {
	near, far := net.Pipe()
	stream := New(near)
	near.SetDeadline(time.Unix(1, 0))
	if _, err := stream.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the error is %v", err)
	}
	near.SetDeadline(time.Time{})
	go func() {
		New(far).Write([]byte("hello"))
		far.Close()
	}()
	if got, err := io.ReadAll(stream); string(got) != "hello" || err != nil {
		t.Errorf("it reads %q, %v", got, err)
	}
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(answer(9, "a,b"), answer(10, "c"), uint8(200))
	f.Add([]byte("abcdef,1,"), []byte("abcdef,2,"), uint8(255))
	f.Fuzz(func(t *testing.T, a, b []byte, times uint8) {
		messages := [][]byte{a, b, bytes.Repeat(a, int(times)), bytes.Repeat(b, int(times)), slices.Concat(a, b),
			slices.Concat(b, a), a}
		stream := New(new(bytes.Buffer))
		for _, message := range messages {
			stream.Write(message)
		}
		if got, err := io.ReadAll(stream); err != nil || !bytes.Equal(got, slices.Concat(messages...)) {
			t.Errorf("it reads %q, %v", got, err)
		}
	})
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("\x00\x00\x04\x00\x00\x01a\x00\x00\x04\x00\x01\x01b"))
	f.Add([]byte("\x00\x00\x03\x00\x7f\x00"))
	f.Add([]byte("\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, frames []byte) {
		stream := New(bytes.NewBuffer(frames))
		room := make([]byte, 2*maxMessage)
		for {
			n, err := stream.Read(room)
			if err != nil {
				return
			}
			if n == 0 || n > maxMessage {
				t.Fatalf("a frame has %d bytes", n)
			}
		}
	})
}
