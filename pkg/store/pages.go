package store

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"
)

// bbolt trusts its pages. A damaged page can send it outside the file or into a loop, in its own
// goroutine, where neither debug.SetPanicOnFault nor recover can prevent a crash. So this file walks
// the trees first, with plain reads. The layout follows bbolt's internal/common, in native byte order:
//
//	page          id u64, flags u16, count u16, overflow u32 (number of extra pages), then its elements
//	branch        count × { pos u32, key size u32, page u64 }, then the keys
//	leaf          count × { flags u32, pos u32, key size u32, value size u32 }, then keys and values
//	freelist      count × page u64; a count of 65535 means that the first u64 is the count
//	bucket value  root u64, sequence u64; when root is 0, a leaf page follows
//
// pos is relative to the start of its element.
const (
	pageHeader   = 16
	elementSize  = 16
	bucketHeader = 16

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10

	bucketElement = 0x01 // flag of a leaf's element

	metaFreelist = pageHeader + 32 // offset of the freelist's page id in a meta page
	noPage       = ^uint64(0)
)

// pages checks the pages of one file. Its methods panic on damage, usually with an index out of range.
type pages struct {
	file io.ReaderAt
	size int    // of a page, bytes
	seen []bool // by page id: already referenced
}

// page is a page with its overflow pages, or an inline bucket.
type page struct {
	id    uint64
	flags uint16
	count int
	bytes []byte // header included
}

// checkPages checks every page that a transaction can reach. bbolt has verified the meta page's
// checksum. Like bbolt, checkPages accepts a file with one bad meta page: most likely a power failure
// interrupted that write, so its transaction was never acknowledged.
func checkPages(tx *bolt.Tx, file *os.File) (err error) {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if tx.Size() > info.Size() {
		return damage("it is cut off: %d bytes are in use", tx.Size())
	}
	defer func() {
		r := recover()
		if failed, ok := r.(error); ok && isSystem(failed) {
			err = failed
		} else if r != nil {
			err = damage("its pages don't fit together")
		}
	}()
	size := tx.DB().Info().PageSize
	c := &pages{file: file, size: size, seen: make([]bool, tx.Size()/int64(size))}
	c.seen[0], c.seen[1] = true, true // the two meta pages
	c.walk(c.read(uint64(tx.Cursor().Bucket().Root())), nil, bucketElement)
	if id := binary.NativeEndian.Uint64(c.bytes(uint64(tx.ID()%2), size)[metaFreelist:]); id != noPage {
		c.freelist(c.read(id)) // bbolt's own tools write one
	}
	return nil
}

// walk checks the tree below p and returns its last key. Keys must ascend and not be below last. kind
// is the expected flags of leaf elements: bucketElement in the root tree, 0 inside a bucket.
func (c *pages) walk(p page, last []byte, kind uint32) []byte {
	demand(p.flags == leafPage || p.flags == branchPage && p.count > 0)
	for i := range p.count {
		flags, child, key, value := p.element(i)
		order := bytes.Compare(last, key)
		demand(order < 0 || order == 0 && i == 0)
		last = key
		if p.flags == branchPage {
			last = c.walk(c.read(child), key, kind)
			continue
		}
		demand(flags == kind)
		if kind != bucketElement {
			continue
		}
		if root := binary.NativeEndian.Uint64(value); root != 0 {
			c.walk(c.read(root), nil, 0)
		} else {
			inline := parsePage(value[bucketHeader:])
			demand(inline.flags == leafPage)
			c.walk(inline, nil, 0)
		}
	}
	return last
}

// freelist checks that no free page is in use, because bbolt overwrites free pages.
func (c *pages) freelist(p page) {
	demand(p.flags == freelistPage)
	count, ids := uint64(p.count), p.bytes[pageHeader:]
	if count == 0xffff {
		count, ids = binary.NativeEndian.Uint64(ids), ids[8:]
	}
	for i := range count {
		c.take(binary.NativeEndian.Uint64(ids[8*i:]))
	}
}

// read reads a page and marks it as seen.
func (c *pages) read(id uint64) page {
	c.take(id)
	p := parsePage(c.bytes(id, c.size))
	if more := uint64(binary.NativeEndian.Uint32(p.bytes[12:])); more > 0 {
		for i := range more {
			c.take(id + 1 + i)
		}
		p.bytes = c.bytes(id, int(1+more)*c.size)
	}
	demand(p.id == id)
	return p
}

func (c *pages) take(id uint64) {
	demand(!c.seen[id])
	c.seen[id] = true
}

// bytes reads n bytes from the start of a page.
func (c *pages) bytes(id uint64, n int) []byte {
	b := make([]byte, n)
	if _, err := c.file.ReadAt(b, int64(id)*int64(c.size)); err != nil {
		panic(err)
	}
	return b
}

func parsePage(b []byte) page {
	return page{
		id:    binary.NativeEndian.Uint64(b),
		flags: binary.NativeEndian.Uint16(b[8:]),
		count: int(binary.NativeEndian.Uint16(b[10:])),
		bytes: b,
	}
}

// element returns the page's element i: a branch has a child, a leaf flags and a value.
func (p page) element(i int) (flags uint32, child uint64, key, value []byte) {
	start := pageHeader + elementSize*i
	word := func(n int) uint32 { return binary.NativeEndian.Uint32(p.bytes[start+4*n:]) }
	pos, keySize, valueSize := word(0), word(1), uint32(0)
	if p.flags == branchPage {
		child = binary.NativeEndian.Uint64(p.bytes[start+8:])
	} else {
		flags, pos, keySize, valueSize = word(0), word(1), word(2), word(3)
	}
	at := start + int(pos)
	demand(keySize > 0 && at >= pageHeader+elementSize*p.count)
	rest := p.bytes[at:]
	return flags, child, rest[:keySize], rest[keySize:][:valueSize:valueSize]
}

func demand(ok bool) {
	if !ok {
		panic("damaged")
	}
}
