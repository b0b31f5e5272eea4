package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/internal/text/progress"
)

// This file has the output of make check, which runs a list of scripts called parts. The screen
// gets the results and a line of progress. Everything else goes to a log, and is shown only if a
// part fails.

const (
	// heartbeat is how long the output may be silent before a line says how much is left. A
	// terminal instead has one such line, which is redrawn.
	heartbeat = time.Minute
	redraw    = time.Second

	// columns is the width to which sentences are wrapped and the line of progress is cut. A longer
	// line could not be redrawn on a terminal of 80 columns.
	columns = 79
)

// A display divides the output between the screen and a log, and shows the progress.
type display struct {
	out io.Writer
	log io.Writer // if nil, everything goes to out

	mu          sync.Mutex // guards the writers too
	drawn       bool       // the cursor is on the line of progress
	lastLine    time.Time  // when the last line was shown
	done, total int        // the numbers of parts
	running     []activity
	failures    map[string][]string // for each part that has failed or will fail, its failed packages
}

// An activity is a running part, and how far it has come.
type activity struct{ part, detail string }

// printf writes a line to the screen and the log.
func (d *display) printf(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.show(fmt.Sprintf(format, args...))
	if d.log != nil {
		fmt.Fprintf(d.log, format+"\n", args...)
	}
}

// logf writes a line to the log or, without one, to the screen.
func (d *display) logf(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.log == nil {
		d.show(fmt.Sprintf(format, args...))
	} else {
		fmt.Fprintf(d.log, format+"\n", args...)
	}
}

// showLogged shows lines that went only to the log.
func (d *display) showLogged(part string, lines []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.log != nil {
		for _, line := range lines {
			d.show(part + ": " + line)
		}
	}
}

func (d *display) show(line string) {
	if d.drawn {
		line = progress.EraseLine + line
	}
	fmt.Fprintln(d.out, line)
	d.drawn, d.lastLine = false, time.Now()
}

// working records that a part runs.
func (d *display) working(part, detail string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.running, func(a activity) bool { return a.part == part }); i >= 0 {
		d.running[i].detail = detail
	} else {
		d.running = append(d.running, activity{part, detail})
	}
}

// finished records that a part has ended, or will not run.
func (d *display) finished(part string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.done++
	d.running = slices.DeleteFunc(d.running, func(a activity) bool { return a.part == part })
}

// failed records a failure of a part. pkg is the package whose tests have failed, or "".
func (d *display) failed(part, pkg string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failures == nil {
		d.failures = map[string][]string{}
	}
	packages := d.failures[part]
	if pkg != "" && !slices.Contains(packages, pkg) {
		packages = append(packages, pkg)
	}
	d.failures[part] = packages
}

// failuresSoFar names the failures after a prefix. It returns "" if nothing has failed.
func (d *display) failuresSoFar(prefix string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var names []string
	for _, part := range slices.Sorted(maps.Keys(d.failures)) {
		if packages := d.failures[part]; len(packages) > 0 {
			part += " (" + strings.Join(packages, " ") + ")"
		}
		names = append(names, part)
	}
	if len(names) == 0 {
		return ""
	}
	return prefix + "FAILED so far: " + strings.Join(names, ", ")
}

// showProgress says how much of the parts is left, until stop is called.
func (d *display) showProgress(parts int) (stop func()) {
	start, stopped := time.Now(), make(chan struct{})
	d.total, d.lastLine = parts, start
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(redraw):
				d.drawProgress(time.Since(start))
			}
		}
	})
	return func() {
		close(stopped)
		drawing.Wait()
	}
}

func (d *display) drawProgress(elapsed time.Duration) {
	failures := d.failuresSoFar("; ")
	d.mu.Lock()
	defer d.mu.Unlock()
	var running []string
	for _, a := range d.running {
		running = append(running, strings.TrimSpace(a.part+" "+a.detail))
	}
	// The failures come before the running parts, because a terminal cuts the line.
	line := fmt.Sprintf("%v: %d of %d parts left%s; running %s", elapsed.Truncate(time.Second), d.total-d.done, d.total,
		failures, cmp.Or(strings.Join(running, ", "), "none"))
	if progress.IsTerminal(d.out) {
		fmt.Fprintf(d.out, "%s%.*s", progress.EraseLine, columns, line)
		d.drawn = true
	} else if time.Since(d.lastLine) >= heartbeat {
		d.show(line)
	}
}

// wrap breaks a sentence into lines, and indents all but the first.
func wrap(sentence string) string {
	var lines []string
	for word := range strings.FieldsSeq(sentence) {
		switch last := len(lines) - 1; {
		case last < 0:
			lines = append(lines, word)
		case len(lines[last])+1+len(word) <= columns:
			lines[last] += " " + word
		default:
			lines = append(lines, "  "+word)
		}
	}
	return strings.Join(lines, "\n")
}
