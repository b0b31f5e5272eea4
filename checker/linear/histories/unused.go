package histories

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// A harness in Go has one struct for all operations, and encoding/json writes all its fields. So a
// get has the argument "", and a put the result 0. In every format, a field that has no meaning for
// an operation is absent if it always holds a zero value there. One other value shows that the
// harness does use the field, and the checker then says that it does not understand it.

// A fieldUse describes what one field holds in some operations.
type fieldUse struct {
	zeros, others, missing int
	hasNonBoolean          bool
}

func (u *fieldUse) add(v value) {
	switch {
	case v.kind == nothing:
		u.missing++
		return
	case v.isZero():
		u.zeros++
	default:
		u.others++
	}
	u.hasNonBoolean = u.hasNonBoolean || v.kind != boolean
}

func (u fieldUse) isSet() bool      { return u.zeros+u.others > 0 }
func (u fieldUse) isOnlyZero() bool { return u.zeros > 0 && u.others == 0 }

// A verbUse describes the operations that have one verb.
type verbUse struct {
	argument, result fieldUse

	dropsArgument, dropsResult bool
}

// dropUnusedFields removes the zero values that stand for nothing.
func (p *pairing) dropUnusedFields(options Options) {
	uses, keys := map[string]*verbUse{}, fieldUse{}
	hasKeylessModel, hasRead := options.Model == "unordered-queue", false
	for i := range p.operations {
		o := &p.operations[i]
		if uses[o.verb] == nil {
			uses[o.verb] = new(verbUse)
		}
		use := uses[o.verb]
		use.argument.add(o.value)
		keys.add(o.key)
		switch {
		case o.saidOK:
			use.result.others++
		case o.outcome == "ok" && o.returns == "":
			use.result.add(o.answer)
			hasRead = hasRead || o.reads()
		}
		hasKeylessModel = hasKeylessModel ||
			slices.Contains([]string{"acquire", "release", "txn", "transfer", "drain"}, o.verb)
	}

	// In the format of operations, a read may have its result in either field.
	hasTwoFields := p.resultsAreExplicit && options.dump == nil
	meanings := parseReturns(options.Returns)
	for _, verb := range slices.Sorted(maps.Keys(uses)) {
		use, o := uses[verb], &operation{verb: verb}
		use.dropsArgument = use.argument.isOnlyZero() && use.argumentIsUnused(o, hasTwoFields)
		use.dropsResult = use.result.isOnlyZero() && meanings.of(verb) == "" &&
			use.resultIsUnused(o, hasTwoFields, hasRead)

		// These two could have a meaning, and leaving them out can change the verdict.
		if use.dropsArgument && o.counts() {
			p.presumedUnused = append(p.presumedUnused, "the value of "+verb)
		}
		if use.dropsResult && (hasTwoFields || o.counts()) {
			p.presumedUnused = append(p.presumedUnused, "the result of "+verb)
		}
	}

	for i := range p.operations {
		o := &p.operations[i]
		if uses[o.verb].dropsArgument {
			o.value = value{}
		}
		if uses[o.verb].dropsResult && o.returns == "" {
			o.answer = value{}
		}
		if hasKeylessModel && keys.isOnlyZero() {
			o.key, o.hasKey = value{}, false
		}
		if hasTwoFields {
			o.takeResultFromValue()
		}
	}

	p.ignoreZeroFields()
	if p.presumedUnused != nil {
		p.assume("what is always zero means nothing: " + strings.Join(p.presumedUnused, ", "))
	}
}

// argumentIsUnused reports whether an argument that is always zero has no meaning.
func (use *verbUse) argumentIsUnused(o *operation, hasTwoFields bool) bool {
	if o.observes() {
		return !hasTwoFields || use.result.isSet() && use.argument.missing == 0
	}
	return slices.Contains([]string{"delete", "acquire", "release"}, o.verb) || o.counts() && o.verb != "add"
}

// resultIsUnused reports whether a result that is always zero has no meaning.
func (use *verbUse) resultIsUnused(o *operation, hasTwoFields, hasRead bool) bool {
	isFlag := !use.result.hasNonBoolean
	switch {
	case o.observes(): // The struct has the result in its value, and a flag for conditional writes.
		return hasTwoFields && isFlag && use.argument.hasNonBoolean
	case o.isConditional():
		return !isFlag
	case o.counts(): // Without reads, only the sums can have been meant to show the state.
		return hasRead
	}
	return true
}

// takeResultFromValue reads an operation that has only a value, as a completion in Jepsen does.
func (o *operation) takeResultFromValue() {
	switch {
	case o.answer.kind != nothing:
	case o.observes() && o.outcome == "ok":
		o.value, o.answer = value{}, o.value
	case o.verb == "txn":
		o.answer = o.value
	}
}

// A zeroField is an unknown field that holds a zero value in some records.
type zeroField struct {
	name    value
	records int
}

// unknownField handles a field of an operation or an event. Whether a zero value matters shows only
// at the end.
func (r *reader) unknownField(name, member value, matters bool) {
	switch {
	case member.kind == nothing:
	case r.json && member.isZero():
		if r.zeroFields[name.text] == nil {
			r.zeroFields[name.text] = new(zeroField)
		}
		field := r.zeroFields[name.text]
		if field.records++; matters && field.name.line == 0 {
			field.name = name
		}
	case matters:
		r.ignoreField(name.line, name.text, name.String())
	}
}

// ignoreZeroFields reports the unknown fields that only some records have. No struct writes those,
// so "acknowledged": false may be how a harness marks a failure.
func (p *pairing) ignoreZeroFields() {
	byLine := func(a, b *zeroField) int {
		return cmp.Or(cmp.Compare(a.name.line, b.name.line), strings.Compare(a.name.text, b.name.text))
	}
	for _, field := range slices.SortedFunc(maps.Values(p.zeroFields), byLine) {
		switch name := field.name; {
		case name.line == 0:
		case field.records != p.clientRecords || slices.Contains(p.harmless, name.text):
			p.ignoreField(name.line, name.text, name.String())
		case len(p.presumedUnused) < maxIgnored:
			p.presumedUnused = append(p.presumedUnused, "the field "+name.String())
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
