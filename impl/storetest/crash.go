//go:build unix

package storetest

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"multipaxos/impl/machinecheck/replicas"
)

const (
	// Each write of a commit costs a copy of the store, so the commits are few and small.
	crashCommits  = 4
	crashCommands = 16
	crashMark     = 8 << 10
)

// checkCrashes hands the store, which has nothing to commit, to a child process.
func (c *checker) checkCrashes(test string) error {
	var s script
	var commits []commit
	err := c.guard(func() (err error) {
		if err := c.closeSubject(); err != nil {
			return err
		}
		s = script{Test: test, Dir: c.dir, Version: c.version, Progress: filepath.Join(c.root, "progress")}
		s.Transactions, commits, err = c.planTransactions()
		return err
	})
	if err != nil {
		return err
	}

	p, err := startChild(c.root, s)
	if err != nil {
		return fmt.Errorf("starting a child process: %w", err)
	}
	defer p.close()
	if err := c.followChild(p, commits); err != nil {
		return err
	}
	p.kill()
	return c.expectRecovery(c.dir, p.progress(), commits)
}

// planTransactions returns the child's work, and the states before, between and after its commits.
func (c *checker) planTransactions() (transactions []transaction, commits []commit, err error) {
	commits = []commit{c.committed}
	for range crashCommits {
		t := transaction{Mark: c.randomMark(crashMark)}
		for range crashCommands {
			input := c.Command(c.random)
			if _, err := c.applyToReference(input); err != nil {
				return nil, nil, err
			}
			t.Commands = append(t.Commands, input)
		}
		next, err := c.commitReference(t.Mark)
		if err != nil {
			return nil, nil, err
		}
		transactions, commits = append(transactions, t), append(commits, next)
	}
	if commits[0].snapshot == commits[crashCommits].snapshot {
		return nil, nil, fmt.Errorf("%d commands have not changed the snapshot, so a crash could lose nothing: "+
			"Options.Command must keep changing the state, and WriteSnapshot must write it", crashCommits*crashCommands)
	}
	return transactions, commits, nil
}

// followChild checks the files at each pause. It returns at a random pause of the last commit, or
// when the child has finished.
func (c *checker) followChild(p *child, commits []commit) error {
	var last progress
	pauses, killAfter := 0, 0 // within the current commit
	for {
		paused, err := p.awaitPause(c.Timeout)
		if err != nil || !paused {
			return err
		}
		now := p.progress()
		if now != last && last.inCommit() {
			killAfter = 1 + c.random.IntN(pauses)
			pauses = 0
		}
		if now.inCommit() {
			pauses++
			if now.finished() == crashCommits-1 && pauses > killAfter {
				return nil
			}
		}

		if now != last || now.inCommit() {
			copied := c.newDir()
			if err := os.CopyFS(copied, os.DirFS(c.dir)); err != nil {
				return err
			}
			if err := c.expectRecovery(copied, now, commits); err != nil {
				return err
			}
			if err := os.RemoveAll(copied); err != nil {
				return err
			}
		}
		last = now
		if err := p.resume(); err != nil {
			return err
		}
	}
}

// expectRecovery checks the files that a crash has left in dir.
func (c *checker) expectRecovery(dir string, at progress, commits []commit) error {
	err := c.guard(func() error {
		s, err := reopen(c.Open, dir, c.version)
		if err != nil {
			return err
		}
		want := commits[at.finished()]
		if !at.inCommit() {
			return cmp.Or(expectCommit(s, want), closeStore(s))
		}

		next := commits[at.finished()+1]
		if mark, _ := s.Mark(); mark == next.mark { // expectCommit reports an error.
			want = next
		}
		if err = expectCommit(s, want); err != nil {
			err = fmt.Errorf("%w; the mark and the data must be written in one transaction", err)
		}
		return cmp.Or(err, closeStore(s))
	})
	switch {
	case err == nil:
		return nil
	case at.inCommit():
		return fmt.Errorf("after a crash during Commit: %w", err)
	}
	return fmt.Errorf("after a crash between two commits: %w", err)
}

// progress is the size of script.Progress.
type progress int

func (p progress) inCommit() bool { return p%2 == 1 }
func (p progress) finished() int  { return int(p) / 2 }

// A child is the process that runs a script.
type child struct {
	script  script
	output  string // the file with its standard output and error
	pauser  pauser
	process *os.Process
	pauses  int
	exited  bool
}

// startChild starts the test binary again. Its temporary files go to root, because a killed test
// cannot remove them.
func startChild(root string, s script) (*child, error) {
	var encoded bytes.Buffer
	scriptPath := filepath.Join(root, "script")
	if err := gob.NewEncoder(&encoded).Encode(s); err != nil {
		return nil, err
	}
	err := errors.Join(os.WriteFile(scriptPath, encoded.Bytes(), 0o600), os.WriteFile(s.Progress, nil, 0o600))
	if err != nil {
		return nil, err
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	output, err := os.Create(filepath.Join(root, "output"))
	if err != nil {
		return nil, err
	}
	defer output.Close()

	p := &child{script: s, output: output.Name()}
	if p.pauser, err = newPauser(s); err != nil {
		return nil, err
	}
	overrides := []string{scriptVariable + "=" + scriptPath, "TMPDIR=" + root, "GOTMPDIR=" + root}
	attributes := &os.ProcAttr{Env: append(overrides, os.Environ()...), Files: []*os.File{nil, output, output}}
	p.pauser.configure(attributes)
	args := append([]string{program, "-test.run=" + replicas.RunPattern(s.Test)}, replicas.Arguments()...)
	p.process, err = os.StartProcess(program, args, attributes)
	if err != nil {
		p.pauser.close()
		return nil, err
	}
	return p, nil
}

func (p *child) progress() progress {
	info, err := os.Stat(p.script.Progress)
	if err != nil {
		return 0 // The checks of the store then fail.
	}
	return progress(info.Size())
}

// awaitPause returns false if the child has finished its script instead.
func (p *child) awaitPause(timeout time.Duration) (paused bool, err error) {
	p.pauser.requestPause(p.process)
	timer := time.AfterFunc(timeout, func() { _ = p.process.Kill() })
	status, err := p.wait(syscall.WUNTRACED)
	isLate := !timer.Stop()

	switch {
	case err != nil:
		return false, err
	case isLate:
		return false, errors.New("the child process has made no progress within Options.Timeout")
	case isPaused(status):
		p.pauses++
		return true, nil
	case p.progress().finished() < crashCommits:
		output, _ := os.ReadFile(p.output)
		return false, fmt.Errorf("the child process, which runs this test again, has exited early:\n%s", output)
	case p.pauses == 0:
		return false, errors.New("this system has never paused the child process, so Commit cannot be checked")
	}
	return false, nil
}

// wait is needed because os.Process.Wait does not report pauses.
func (p *child) wait(options int) (status syscall.WaitStatus, err error) {
	for {
		if _, err = syscall.Wait4(p.process.Pid, &status, options, nil); err != syscall.EINTR {
			p.exited = err != nil || !isPaused(status)
			return status, err
		}
	}
}

func (p *child) resume() error {
	if err := p.pauser.rearm(); err != nil {
		return err
	}
	return p.process.Signal(syscall.SIGCONT)
}

func (p *child) kill() {
	if !p.exited {
		_ = p.process.Kill()
		_, _ = p.wait(0)
	}
}

func (p *child) close() {
	p.kill()
	_ = p.process.Release()
	p.pauser.close()
}
