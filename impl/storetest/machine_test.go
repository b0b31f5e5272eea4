//go:build unix

package storetest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
)

// An indexedStore also keeps the number of its keys in memory.
type indexedStore struct {
	*fileStore
	keys int
}

func (s *indexedStore) counting(change func()) {
	before := len(s.counters)
	change()
	s.keys += len(s.counters) - before
}

func (s *indexedStore) Begin(version uint64) { s.counting(func() { s.fileStore.Begin(version) }) }

func (s *indexedStore) Apply(input string) (output string) {
	s.counting(func() { output = s.fileStore.Apply(input) })
	switch s.mistake {
	case "clock":
		output += fmt.Sprint(time.Now().Year() > 2050)
	case "zone":
		output += time.Unix(0, 0).String()
	case "process", "setup of the process":
		output += fmt.Sprint(os.Getpid())
	case "Apply miscounts":
		s.keys++
	}
	return output
}

func (s *indexedStore) RestoreFrom(r io.Reader) error {
	err := s.fileStore.RestoreFrom(r)
	if s.mistake != "RestoreFrom does not count" {
		s.keys = len(s.counters)
	}
	return err
}

func TestChecksOfAStateMachine(t *testing.T) {
	for mistake, report := range map[string]string{
		"none":                       "^<nil>$",
		"clock":                      "the store breaks a rule: Apply must not read the clock\n.*\n  Apply.*\nthe outputs",
		"zone":                       "Apply must not depend on the local time zone",
		"process":                    "must give the same results in each process",
		"setup of the process":       "^<nil>$", // only Strict rules that cause out
		"Apply miscounts":            "Apply must keep the Invariant",
		"RestoreFrom does not count": "a restored machine must keep the Invariant",
		"Open does not count":        "a reopened store must keep the Invariant",
	} {
		t.Run(mistake, func(t *testing.T) {
			o := optionsWith(t, mistake)
			o.Strict, o.Steps = mistake == "process", 24
			o.Open = func(dir string) (member.Store, error) {
				opened, err := openFileStore(dir, mistake, nil)
				if err != nil {
					return nil, err
				}
				s := &indexedStore{fileStore: opened.(*fileStore)}
				if mistake != "Open does not count" {
					s.keys = len(s.counters)
				}
				return s, nil
			}
			o.Invariant = func(_, after member.Store, _, _ string) error {
				if s := after.(*indexedStore); s.keys != len(s.counters) {
					return errors.New("the count is wrong")
				}
				return nil
			}
			require.Regexp(t, report, fmt.Sprint(check(t, o)))
		})
	}
}
