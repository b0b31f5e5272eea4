// Package progress shows the progress of long work: as a bar on a terminal, elsewhere as a line
// every few seconds.
package progress

import (
	"cmp"
	"fmt"
	"os"
	"time"

	"multipaxos/internal/text/terminal"

	"github.com/schollz/progressbar/v3"
)

// Bar shows how much of some work is done.
type Bar struct {
	name   string
	total  int
	drawn  *progressbar.ProgressBar // nil without a terminal
	last   time.Time
	atLast int
}

var pause = 5 * time.Second // between lines; shorter in tests

// New starts a bar. A total of 0 means that it is unknown.
func New(name string, total int) *Bar {
	b := &Bar{name: name, total: total, last: time.Now()}
	if terminal.Is(os.Stderr) {
		b.drawn = progressbar.NewOptions(cmp.Or(total, -1), progressbar.OptionSetDescription(name),
			progressbar.OptionSetWriter(os.Stderr), progressbar.OptionClearOnFinish(), progressbar.OptionShowCount(),
			progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionSetPredictTime(true))
	}
	return b
}

// Set records how much is done.
func (b *Bar) Set(done int) {
	switch {
	case b.drawn != nil:
		_ = b.drawn.Set(done)
	case done > b.atLast && time.Since(b.last) >= pause:
		b.last, b.atLast = time.Now(), done
		fmt.Fprintf(os.Stderr, "%s: %d%s\n", b.name, done, b.of())
	}
}

func (b *Bar) of() string {
	if b.total == 0 {
		return ""
	}
	return fmt.Sprintf(" of %d", b.total)
}

// End removes the bar.
func (b *Bar) End() {
	if b.drawn != nil {
		_ = b.drawn.Finish()
	}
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
