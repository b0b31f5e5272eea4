package histories

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/rescue"
)

// Encoders omit zero values, as Go's omitempty does, and clients return null for a refusal. So a
// field that is absent may be nil or 0, and a cas without a result may have succeeded or not. A
// file settles that if it spells out the zero value in the same field elsewhere.

// omissions holds Options.Omitted. An empty field is undecided.
type omissions struct {
	condition string // "true" or "false": the result of a conditional write that has none
	value     string // "nil" or "zero": any other value or result that is absent
}

func parseOmissions(asked string) (o omissions) {
	for part := range strings.FieldsFuncSeq(asked, isComma) {
		switch part = strings.TrimSpace(part); {
		case o.condition == "" && (part == "true" || part == "false"):
			o.condition = part
		case o.value == "" && (part == "nil" || part == "zero"):
			o.value = part
		default:
			rescue.Fail(fmt.Errorf("invalid --omitted %.60q: must be true or false, nil or zero, or one of each, "+
				"as in false,zero", asked))
		}
	}
	return o
}

// readOmittedConditions decides the outcome of conditional writes that have no result. A lock's
// release without a result counts as refused only if another release states its success.
func (c *conversion) readOmittedConditions(operations []operation, o Options, explicit bool) {
	meanings := parseReturns(o.Returns)
	var silent []*operation
	affirmed := map[string]bool{} // the verbs whose success is spelled out somewhere
	for i := range operations {
		switch w := &operations[i]; {
		case !w.isConditional() || w.outcome != "ok":
		case meanings.of(w.verb) == returnsOld || meanings.of(w.verb) == returnsNew:
		case w.saidOK || c.result(w).text == "true" || c.result(w).kind == number && meanings.of(w.verb) != "":
			affirmed[w.verb] = true
		case c.result(w).kind == nothing:
			silent = append(silent, w)
		}
	}
	asked := parseOmissions(o.Omitted).condition
	isRelease := func(w *operation) bool { return w.verb == "release" }
	switch {
	case asked == "" && (c.hasJSON || explicit) && len(silent) > 0:
		c.assume("a conditional write without a result succeeded (--omitted false says otherwise)")
	case asked == "false" && !affirmed["release"] && slices.ContainsFunc(silent, isRelease):
		c.assume("each release succeeded, since none has a result")
	}
	if !affirmed["release"] { // Unlocking often returns nothing.
		silent = slices.DeleteFunc(silent, isRelease)
	}

	switch {
	case asked == "false":
		for _, w := range silent {
			w.returns, w.answer = returnsSuccess, booleanValue(false)
		}
	case asked == "" && len(silent) > 0 && (len(affirmed) > 0 || o.dump != nil):
		o.Omitted += ",false"
		c.doubt(anyVerdict, o, fmt.Sprintf("%s: the %s has no result, and the verdict depends on it; pass "+
			"--omitted false if such a write was refused, and --omitted true if it succeeded",
			c.where(silent[0].endLine), silent[0].verb))
	}
}

// readOmittedValues decides what absent arguments and results stand for.
func (c *conversion) readOmittedValues(operations []operation, o Options) {
	asked := parseOmissions(o.Omitted).value
	zero, omitted := c.findOmittedZeros(operations, parseReturns(o.Returns))
	if zero.kind == nothing && o.Initial != "" {
		if _, initial := readInitial(o.Initial); initial.isZero() {
			zero = c.elementOf(initial)
		}
	}
	zero = zeroOf(zero.kind)

	switch {
	case len(omitted) == 0 || asked == "nil":
	case asked == "":
		c.assume("an absent value or result is nil (--omitted zero says otherwise)")
		o.Omitted += ",zero"
		overturns := onlyViolation // Where nil and zero are alike, fewer responses are wrong.
		if c.name == "counter" {
			overturns = anyVerdict
		}
		c.doubt(overturns, o, fmt.Sprintf("%s: the %s lacks a value, and the verdict depends on it; pass "+
			"--omitted zero if the harness omits %v, and otherwise --omitted nil",
			c.where(omitted[0].line), omitted[0].verb, zero))
	case c.isQueue():
		c.fail(omitted[0].line, "the dequeue may have returned %v, or found the queue empty: record its result", zero)
	case c.name == "counter" || c.name == "set":
		for _, w := range omitted {
			switch {
			case !w.reads() && w.omitsValue && (w.verb == "add" || w.verb == "remove"):
				w.value, w.omitsValue = zero, false // It is listed again if it omits its result too.
			case c.name == "set":
				w.answer = listOf()
			default:
				w.answer = zero
			}
		}
	default:
		c.equateWithNil(operations, zero)
	}
}

// findOmittedZeros returns a value of the kind that the history writes, and the operations that may
// have omitted its zero. In a set, a read may also have omitted the empty list.
func (c conversion) findOmittedZeros(operations []operation, meanings meanings) (zero value, omitted []*operation) {
	if c.name == "transactions" || c.name == "mutex" || c.isBank() {
		return value{}, nil
	}
	var noArgument, noResult []*operation
	var writesZero, returnsZero, falls bool
	hasResults := map[string]bool{} // the verbs that have a result somewhere
	for i := range operations {
		o := &operations[i]
		if c.keyed && !o.hasKey || o.failure != nil || o.verb == "drain" {
			continue
		}
		argument := o.value
		if o.verb == "cas" && isPair(argument) {
			argument = argument.items[1]
		}
		falls = falls || strings.HasPrefix(o.verb, "dec") || strings.HasPrefix(argument.text, "-")

		switch {
		case o.observes() || o.verb == "delete" || c.name == "counter" && o.verb != "add":
		case o.omitsValue:
			noArgument = append(noArgument, o)
		case argument.kind != nothing:
			zero.kind = cmp.Or(zero.kind, argument.kind)
			writesZero = writesZero || argument.isZero() && o.verb != "cas"
		}

		switch {
		case o.outcome != "ok" || !o.observes() && meanings.of(o.verb) != returnsOld && c.name != "counter":
		case o.answer.kind != nothing:
			hasResults[o.verb] = true
			returnsZero = returnsZero || o.answer.isZero()
			zero.kind = cmp.Or(zero.kind, c.elementOf(o.answer).kind)
		case o.omitsResult || c.name == "set" && c.hasJSON: // Go encodes a nil slice as null.
			noResult = append(noResult, o)
		}
	}

	if c.name == "counter" { // An addition needs no result, and returns 0 only in some counters.
		noResult = slices.DeleteFunc(noResult, func(o *operation) bool {
			return !o.reads() && (!hasResults[o.verb] || !falls && meanings.of(o.verb) != returnsOld)
		})
		zero.kind = number
	}
	if !writesZero {
		omitted = noArgument
	}
	if !returnsZero && (writesZero || !c.isQueue()) {
		omitted = append(omitted, noResult...)
	}
	return zero, omitted
}

// elementOf returns a value of the type that is written, given one that was read.
func (c conversion) elementOf(read value) value {
	switch {
	case c.name != "set":
		return read
	case len(read.items) > 0:
		return read.items[0]
	}
	return value{}
}

// zeroOf returns the zero value of a kind, and 0 if the kind is unknown.
func zeroOf(k kind) value {
	switch k {
	case nothing, number:
		return value{kind: number, text: "0"}
	case boolean:
		return booleanValue(false)
	}
	return value{kind: k}
}

// equateWithNil reads a zero value as nil everywhere. A harness that omits it cannot show whether a
// key holds that value or does not exist. For the same reason, a refused cas that expected the zero
// value is left out.
func (c *conversion) equateWithNil(operations []operation, zero value) {
	c.absent, c.zeroIsNil = zero.word(), true
	c.notes = append(c.notes, fmt.Sprintf("%v and nil count as the same value (--omitted zero)", zero))
	for i := range operations {
		o := &operations[i]
		switch {
		case o.verb == "append" && o.omitsValue:
			o.value = zero
		case o.verb == "cas" && isPair(o.value) && o.value.items[0].isZero() && o.answer.text == "false":
			o.outcome = "fail" // The key may have held the other one.
		}
	}
}

// readZeroAsMissing handles a harness that returns a zero value if a key is missing, or a queue is
// empty. An initial state can say that only for keys that were never written.
func (c *conversion) readZeroAsMissing(operations []operation, options Options) {
	var first *operation // the first that returns a zero value
	deletes, enqueuesZero := false, false
	for i := range operations {
		o := &operations[i]
		deletes = deletes || o.verb == "delete"
		enqueuesZero = enqueuesZero || o.verb == "enqueue" && o.value.isZero()
		switch {
		case !o.observes() || o.verb == "drain" || o.outcome != "ok":
		case o.answer.kind == nothing || c.keyed && !o.hasKey:
			return
		case o.answer.isZero() && first == nil:
			first = o
		}
	}
	if first == nil || !c.hasJSON || options.dump != nil || c.zeroIsNil || enqueuesZero || !deletes && !c.isQueue() {
		return
	}

	switch asked := parseOmissions(options.Omitted).value; {
	case asked == "":
		options.Omitted += ",zero"
		c.doubt(onlyViolation, options, c.where(first.endLine)+": the "+first.verb+" returns "+first.answer.String()+
			", and the verdict depends on it; pass --omitted zero if that stands for no value, and otherwise "+
			"--omitted nil")
	case asked == "zero" && !c.isQueue():
		c.equateWithNil(operations, first.answer)
	case asked == "zero":
		for i := range operations {
			if o := &operations[i]; o.verb == "dequeue" && o.answer.isZero() {
				o.answer = value{}
			}
		}
		if c.machine == "unordered-queue" {
			c.machine = "bag"
		}
	}
}
