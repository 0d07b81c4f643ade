package store

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
)

// bbolt maps the file into memory. If the disk has died, a page that has left the page cache would end the agent with
// SIGBUS, and the alarm wouldn't name the disk.

// catchFault runs f, and returns syscall.EIO if a page of the file can't be read.
func catchFault(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch cause := recover(); cause.(type) {
		case nil:
		case interface{ Addr() uintptr }:
			err = syscall.EIO
		default:
			panic(cause)
		}
	}()
	return f()
}

// metaPages is a second mapping of the two pages with which bbolt begins a transaction. bbolt reads them while it holds its
// locks, so a fault there can't be caught without blocking every later call. Its own mapping moves when the file grows.
type metaPages struct {
	pageSize int

	mu     sync.RWMutex
	mapped []byte // nil after close
}

func mapMetaPages(path string, pageSize int) (*metaPages, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	mapped, err := syscall.Mmap(int(f.Fd()), 0, 2*pageSize, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return &metaPages{pageSize: pageSize, mapped: mapped}, nil
}

// touch brings both pages into memory, or returns an error.
func (m *metaPages) touch() error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return catchFault(func() error {
		for i := 0; i < len(m.mapped); i += m.pageSize {
			runtime.KeepAlive(m.mapped[i])
		}
		return nil
	})
}

func (m *metaPages) close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	mapped := m.mapped
	if mapped == nil {
		return nil
	}
	m.mapped = nil
	return syscall.Munmap(mapped)
}
