// Package progress shows the progress of long work: as a bar on a terminal, elsewhere as a line
// every few seconds.
//
// It draws the bar itself, because the usual library imports net/http, which takes longer to
// compile than the programs that show a bar first.
package progress

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

// Bar shows how much of some work is done. It is safe for concurrent use.
type Bar struct {
	name    string
	total   int
	drawn   bool // false without a terminal
	started time.Time

	mu     sync.Mutex
	last   time.Time
	atLast int
	ended  bool
}

var pause = 5 * time.Second // between lines; shorter in tests

const (
	redraw = 100 * time.Millisecond
	width  = 20
)

// New starts a bar. A total of 0 means that it is unknown.
func New(name string, total int) *Bar {
	now := time.Now()
	return &Bar{name: name, total: total, drawn: IsTerminal(os.Stderr), started: now, last: now}
}

// Set records how much is done.
func (b *Bar) Set(done int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch since := time.Since(b.last); {
	case b.ended:
	case b.drawn && since >= redraw:
		b.last = time.Now()
		fmt.Fprint(os.Stderr, EraseLine+b.count(done)+picture(done, b.total, time.Since(b.started)))
	case !b.drawn && done > b.atLast && since >= pause:
		b.last, b.atLast = time.Now(), done
		fmt.Fprintln(os.Stderr, b.count(done))
	}
}

func (b *Bar) count(done int) string {
	if b.total == 0 {
		return fmt.Sprintf("%s: %d", b.name, done)
	}
	return fmt.Sprintf("%s: %d of %d", b.name, done, b.total)
}

// picture returns the bar and an estimate of the time left, or "" if there is nothing to go by.
func picture(done, total int, elapsed time.Duration) string {
	if done <= 0 || total <= 0 {
		return ""
	}
	share := min(float64(done)/float64(total), 1)
	return fmt.Sprintf(" [%-*s] %.0f s left", width, strings.Repeat("#", int(share*width)),
		elapsed.Seconds()*(1-share)/share)
}

// End removes the bar.
func (b *Bar) End() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.drawn && !b.ended {
		fmt.Fprint(os.Stderr, EraseLine)
	}
	b.ended = true
}

// During runs do, and periodically reports that it is still running. It is for work of unknown
// length.
func During(what string, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	start := time.Now()
	for next := pause; ; next = min(2*next, time.Minute) {
		select {
		case err := <-done:
			return err
		case <-time.After(next):
			fmt.Fprintf(os.Stderr, "%s: %.0f s so far\n", what, time.Since(start).Seconds())
		}
	}
}
