package histories

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/linear"
	"multipaxos/internal/text/shell"
)

// This file decides what the response of a write means, because systems differ: it may be a mere
// acknowledgment, or carry a value.

// What the response of a write can mean. These are also the words of package linear.
const (
	returnsNew     = "new"
	returnsOld     = "old"
	returnsVersion = "version"
	returnsSuccess = "success" // true, or false for a refusal
	returnsNothing = "nothing" // the write is over, but its client does not know whether it succeeded

	unknownOutcome = "unknown" // the response of such a write
)

// meanings holds Options.Returns by operation. The empty key stands for all others.
type meanings map[string]string

func (m meanings) of(verb string) string { return cmp.Or(m[verb], m[""]) }

func parseReturns(asked string) meanings {
	m := meanings{}
	if asked == "" {
		return m
	}
	for part := range strings.SplitSeq(asked, ",") {
		verb, meaning, hasVerb := strings.Cut(strings.TrimSpace(part), "=")
		if !hasVerb {
			verb, meaning = "", verb
		}
		if meaning != returnsNew && meaning != returnsOld && meaning != returnsVersion {
			rescue.Fail(fmt.Errorf("invalid --returns %.60q: must be new, old or version, or a list such as "+
				"append=old,put=version", asked))
		}
		m[strings.ToLower(strings.TrimPrefix(verb, ":"))] = meaning
	}
	return m
}

// mayReturnValue reports whether Options.Returns applies to an operation.
func (c conversion) mayReturnValue(verb string) bool {
	holdsValues := slices.Contains([]string{"register", "cas-register", "kv", "counter"}, c.name)
	return holdsValues && slices.Contains(c.verbs, verb) && verb != "read" && verb != "get"
}

// rejectUnknownResults fails if a write has a response that has no meaning yet. If results have a
// field of their own, Options.Ignore can leave those out.
func (c conversion) rejectUnknownResults(operations []operation, options Options, explicit bool) {
	for i := range operations {
		o := &operations[i]
		isUnknown := o.outcome == "ok" && o.returns == "" && !o.observes() && o.verb != "txn" &&
			o.answer.kind != nothing && !o.repeatsInvocation()
		switch {
		case !isUnknown:
		case options.isTrial || explicit && slices.Contains(c.harmless, "result"):
			c.noteIgnored("the result of " + o.verb)
			o.answer = value{}
		default:
			c.input(o) // An invalid invocation is the likelier mistake.
			c.fail(o.endLine, "response %v must be nil or repeat the invocation's %v%s", o.answer, o.value,
				c.returnsAdvice(o, options, explicit))
		}
	}
}

// trialLimit bounds each phase of the check that tries out a piece of advice, since the user is
// waiting for an error message.
const trialLimit = time.Second

// returnsAdvice completes the message about a response that has no known meaning. A wrong meaning
// would make a correct system look broken, so it offers only flags that lead to no violation.
func (c conversion) returnsAdvice(o *operation, options Options, explicit bool) string {
	fits := func(returns string) bool {
		trial := options
		trial.Returns, trial.Partial, trial.isTrial = returns, true, true
		f, err := c.reread(trial)
		if err != nil {
			return false
		}
		report, err := f.judgeReadings(linear.Options{Limit: trialLimit})
		return err == nil && report.Verdict != linear.Violation
	}

	var flags []string
	for _, meaning := range []string{returnsOld, returnsNew, returnsVersion} {
		returns := strings.TrimPrefix(options.Returns+","+o.verb+"="+meaning, ",")
		if c.mayReturnValue(o.verb) && fits(returns) {
			flags = append(flags, "--returns "+shell.Quote(returns))
		}
	}
	switch {
	case flags != nil:
		return "; if it is a result, pass " + strings.Join(flags, " or ")
	case explicit && fits(options.Returns):
		return "; as an old value, a new value or a version (see --returns) it would be wrong, so if it is " +
			"none of these, pass --ignore " + shell.Quote(strings.TrimPrefix(options.Ignore+",result", ","))
	case c.mayReturnValue(o.verb):
		return "; as an old value, a new value or a version (see --returns) the history would be a violation"
	}
	return ""
}

func (o *operation) isConditional() bool {
	return o.verb == "cas" || o.verb == "acquire" || o.verb == "release" || o.verb == "transfer"
}

func (o *operation) isRefused() bool { return o.returns == returnsSuccess && o.answer.text == "false" }

// repeatsInvocation reports whether a completion has the invocation's value, as is usual in Jepsen.
func (o *operation) repeatsInvocation() bool { return o.answer.word() == o.value.word() }

// chooseResults decides what the response of each write means, and removes the key from it. If
// results are not explicit, a response may only repeat the invocation.
func (c *conversion) chooseResults(operations []operation, asked string, explicit bool) {
	meanings := parseReturns(asked)
	for verb := range meanings {
		if !c.mayReturnValue(verb) && (verb != "" || !slices.ContainsFunc(c.verbs, c.mayReturnValue)) {
			c.fail(1, "--returns %.60s does not apply to the operations of model %s", asked, c.name)
		}
	}
	showsSum := func(o operation) bool {
		return o.outcome == "ok" && o.counts() && c.result(&o).kind != nothing && (explicit || !o.repeatsInvocation())
	}
	if c.name == "counter" && asked == "" && slices.ContainsFunc(operations, showsSum) {
		meanings[""], c.presumesNew = returnsNew, true
	}

	for i := range operations {
		if o := &operations[i]; o.outcome == "ok" && o.returns == "" && !o.observes() {
			c.chooseResult(o, meanings.of(o.verb))
		}
	}
}

func (c conversion) chooseResult(o *operation, meaning string) {
	if meaning == "" && !o.isConditional() || o.isConditional() && o.repeatsInvocation() {
		return
	}
	result := c.result(o)
	comparesBooleans := meaning != "" && strings.Contains(o.value.word(), result.text)
	// Where nil cannot be the result, it means that the result was not recorded.
	mayBeNil := meaning == returnsOld && c.name != "counter" || meaning == returnsNew && o.verb == "cas"
	switch {
	case o.isConditional() && result.kind == boolean && !comparesBooleans:
		meaning = returnsSuccess
	case meaning == "":
		return
	case result.kind == nothing && !mayBeNil:
		meaning = ""
	case meaning == returnsVersion:
		if _, err := strconv.ParseUint(result.text, 10, 62); err != nil || result.kind != number {
			c.fail(o.endLine, "a version must be an integer that is not negative, not %v", result)
		}
	case c.name == "counter":
		if _, err := strconv.ParseInt(result.text, 10, 64); err != nil || result.kind != number {
			c.fail(o.endLine, "the result of %s must be an integer, not %v", o.verb, result)
		}
	}
	o.returns, o.answer = meaning, result
}

// hasOptionalResult reports whether a write is still fully described without its result.
func (o *operation) hasOptionalResult() bool {
	return o.isRefused() || o.returns == returnsVersion || o.returns != "" && !o.isConditional() && o.ifVersion == ""
}

// dropResults reduces the responses of writes to acknowledgments, and refusals to failures.
func (c conversion) dropResults(operations []operation) {
	for i := range operations {
		if o := &operations[i]; o.hasOptionalResult() {
			if o.isRefused() {
				o.outcome = "fail"
			}
			o.returns, o.answer = "", value{}
		}
	}
	c.notes = append(c.notes, "left out: the results of writes, because the search gave up with them")
}

// result returns the response of a write, which may have the form [key result].
func (c conversion) result(o *operation) value {
	namesKey := c.keyed && !o.hasKey && isPair(o.answer) && len(o.value.items) > 0
	if namesKey && o.answer.items[0].key() == o.value.items[0].key() {
		return o.answer.items[1]
	}
	return o.answer
}

// resultSuffix returns the end of the machine's input.
func (o *operation) resultSuffix() string {
	switch o.returns {
	case "":
		return ""
	case returnsVersion:
		return " returning version " + o.answer.text
	}
	return " returning " + o.returns
}
