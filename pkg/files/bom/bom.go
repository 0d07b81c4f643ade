// Package bom decodes a text by its byte order mark. It is apart from package files, so that check_awa, which decodes
// nothing, starts without loading the encodings.
package bom

import (
	"bufio"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"are-we-alive/pkg/files"
)

// ErrUnmarkedUTF16 is the refusal of a text that Decode would turn into nonsense.
var ErrUnmarkedUTF16 = errors.New("it looks like UTF-16 without a byte order mark: save it as UTF-8")

// Decode returns a text without its byte order mark, and in UTF-8 if that mark is UTF-16's. A text without a mark stays as
// it is. The only error is ErrUnmarkedUTF16; the returned reader reports those of from.
func Decode(from io.Reader) (io.Reader, error) {
	r := bufio.NewReader(from)
	start, _ := r.Peek(4) // the next read has the same error
	if files.IsUnmarkedUTF16(start) {
		return nil, ErrUnmarkedUTF16
	}
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop)), nil
}
