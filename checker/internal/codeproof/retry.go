package codeproof

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"multipaxos/checker/internal/coreproof"
)

// firstUnproved returns the first of the obligations that z3 does not prove, or nil. script has
// their queries.
func (s *solver) firstUnproved(ctx context.Context, r *run, list []*obligation, script string) (*obligation, error) {
	for {
		answers, err := s.answers(ctx, script, len(list), coreproof.Unsat)
		if err != nil {
			return nil, withRule(err, list[len(answers)])
		}
		last := len(answers) - 1
		answer := answers[last]
		if answer == coreproof.Unknown {
			if answer, err = s.retry(ctx, r, list[last]); err != nil {
				return nil, withRule(err, list[last])
			}
		}
		if answer != coreproof.Unsat {
			return list[last], nil
		}

		if list = list[last+1:]; len(list) == 0 {
			return nil, nil
		}
		script = r.script(list, resourceLimit)
	}
}

// retry asks for one obligation alone, with one seed after another, until z3 has an answer. The
// seeds are fixed, and z3 runs under a resource limit, so load does not change a verdict.
func (s *solver) retry(ctx context.Context, r *run, o *obligation) (coreproof.Answer, error) {
	for _, a := range coreproof.Attempts(resourceLimit) {
		answers, err := s.answers(ctx, a.SeedOption()+r.script([]*obligation{o}, a.Limit), 1, coreproof.Unsat)
		if err != nil {
			return "", err
		}
		if answers[0] != coreproof.Unknown {
			return answers[0], nil
		}
	}
	return coreproof.Unknown, nil
}

// withRule adds the obligation's rule to err, if z3 has crashed on that obligation.
func withRule(err error, o *obligation) error {
	if _, crashed := errors.AsType[*exec.ExitError](err); !crashed {
		return err
	}
	return fmt.Errorf("%w, so this rule is not proved: %s", err, o.rule)
}
