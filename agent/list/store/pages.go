package store

import (
	"bytes"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"

	bolt "go.etcd.io/bbolt"
)

// bbolt trusts its pages. A damaged page can send it outside the file or into a loop, in a goroutine
// of its own, where recover can't prevent a crash. So a child process reads the file first.

// checkFlag is the first argument of the child process. The second is the file.
const checkFlag = "--check-pages-of"

// checker is the program that checks pages, or "" if there is none. Only IsPageCheck sets it.
var checker string

// IsPageCheck must be called first in main, with the program's arguments. If Open started this
// process, IsPageCheck reads the file and returns true, and main must return. In a program that
// doesn't call IsPageCheck, a file with damaged pages can crash Open.
func IsPageCheck(args []string) bool {
	if len(args) == 2 && args[0] == checkFlag {
		readPages(args[1])
		return true
	}
	checker, _ = os.Executable()
	return false
}

// checkPages returns an error if the child process panics or faults. A child that can't start, is
// killed or runs out of memory proves nothing about the file.
func checkPages(path string) error {
	f, err := os.Open(path) // first, so that no child is left behind if the file system hangs
	if err != nil {
		return err
	}
	defer f.Close()
	child := exec.Command(checker, checkFlag, path)
	child.Env = []string{} // GOTRACEBACK=crash would dump core
	out, _ := child.CombinedOutput()
	crashed := bytes.Contains(out, []byte("panic: ")) || bytes.Contains(out, []byte("unexpected fault address"))
	if !crashed {
		return nil
	}
	// A disk that fails to deliver a page causes a fault too. Only a plain read reports its error.
	if _, err := io.Copy(io.Discard, f); err != nil {
		return err
	}
	return damage("its pages don't fit together")
}

// readPages has bbolt check the file, and then reads every key and value. It panics on damage.
func readPages(path string) {
	db, err := bolt.Open(path, 0, &bolt.Options{ReadOnly: true, Timeout: time.Millisecond})
	if err != nil {
		return // Open gets the same error, or waits for an agent that has checked the file
	}
	tx, err := db.Begin(false)
	if err != nil {
		return
	}
	go limitHeap(64<<20 + uint64(tx.Size())) // a good file needs a few percent of its size
	for err := range tx.Check() {
		panic(err)
	}
	tx.ForEach(func(_ []byte, b *bolt.Bucket) error {
		return b.ForEach(func(key, value []byte) error {
			// bbolt copies a bucket without pages of its own to the heap, where reading too far doesn't fault.
			overrunsPage := b.Root() == 0 && len(key)+len(value) > db.Info().PageSize
			if len(key) == 0 || value == nil || overrunsPage {
				panic("an entry has a wrong size or kind")
			}
			crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
			return nil
		})
	})
}

// limitHeap panics once the heap exceeds limit bytes. bbolt's endless loops all fill the memory.
func limitHeap(limit uint64) {
	var stats runtime.MemStats
	for stats.HeapAlloc <= limit {
		time.Sleep(10 * time.Millisecond) // poll, because the runtime has no hard heap limit
		runtime.ReadMemStats(&stats)
	}
	panic("the pages have no end")
}
