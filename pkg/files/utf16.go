package files

import "bytes"

// IsUTF16 reports whether a text starts like UTF-16, with or without a byte order mark.
func IsUTF16(text []byte) bool {
	return bytes.HasPrefix(text, []byte{0xff, 0xfe}) || bytes.HasPrefix(text, []byte{0xfe, 0xff}) || IsUnmarkedUTF16(text)
}

// IsUnmarkedUTF16 reports whether every second one of the first four bytes is zero, as in two ASCII characters of UTF-16.
func IsUnmarkedUTF16(b []byte) bool {
	if len(b) < 4 {
		return false
	}
	isBigEndian := b[0] == 0 && b[1] != 0 && b[2] == 0 && b[3] != 0
	isLittleEndian := b[0] != 0 && b[1] == 0 && b[2] != 0 && b[3] == 0
	return isBigEndian || isLittleEndian
}
