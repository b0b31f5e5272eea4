// Package bounded limits the memory that a file or a child process can take.
//
// Its writers embed no bytes.Buffer on purpose: io.Copy, and so package exec, would call the
// buffer's ReadFrom method in place of the Write that enforces the limit.
package bounded

import (
	"io"
	"os"
	"sync"
)

// ReadFile reads at most limit+1 bytes of a file, because a device may never end. The caller
// recognizes a file that is too large by the last byte.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, limit+1))
}

// A Head keeps the first Limit bytes that are written to it, and discards the rest.
type Head struct {
	Limit int
	Data  []byte
}

func (h *Head) Write(b []byte) (int, error) {
	room := h.Limit - len(h.Data)
	h.Data = append(h.Data, b[:min(len(b), room)]...)
	return len(b), nil
}

// A Tail keeps the last Limit bytes that were written to it. It is safe for concurrent use.
type Tail struct {
	Limit int

	mu   sync.Mutex
	data []byte
}

func (t *Tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data = append(t.data, b...)
	t.data = t.data[max(0, len(t.data)-t.Limit):]
	return len(b), nil
}

func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.data)
}
