package histories

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/rescue"
)

// A harness in Go has one struct for all operations, and encoding/json writes all its fields. So a
// get has the argument "", and a put the result 0. Such a field is absent if it always holds a zero
// value, and that cannot be an answer. One other value shows that the harness does use the field,
// and the checker then says that it does not understand it.
//
// But an operation that is completely broken always gives the same response, too. So where the zero
// could be a refusal or a counter's number, the file has two readings, and Options.Unused decides.
// The result false of a cas always counts as a refusal. So does that of a lock's acquire or
// release, unless Options.Unused names the result.
//
// An unknown field that is zero in every JSON record, such as "retries": 0, is ignored too. The
// exception is a field that could be the response of operations that show no other response. For
// example, "swapped": false could mean that every cas was refused, so the history gets no verdict.

// A fieldUse describes what one field holds in some operations.
type fieldUse struct {
	zeros, others, missing   int
	hasNonBoolean, hasNumber bool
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
	u.hasNumber = u.hasNumber || v.kind == number
}

func (u fieldUse) isSet() bool      { return u.zeros+u.others > 0 }
func (u fieldUse) isOnlyZero() bool { return u.zeros > 0 && u.others == 0 }
func (u fieldUse) isFlag() bool     { return u.isSet() && !u.hasNonBoolean }

// A verbUse describes the operations that have one verb.
type verbUse struct {
	first            *operation
	argument, result fieldUse
	refusesByError   bool

	dropsArgument, dropsResult bool
	isRefused                  bool // the result is always zero, and says no
}

// A survey describes the fields of all operations.
type survey struct {
	verbs           map[string]*verbUse
	keys, arguments fieldUse

	hasTwoFields    bool // a read may have its result in either field
	hasKeylessModel bool
	hasRead         bool
	readsList       bool // so add is that of a set
	readsSomething  bool // so some write was not refused
	readsHaveFlag   bool
	writesSayOK     bool // some write without a condition does
}

func (p *pairing) survey(options Options) *survey {
	s := &survey{verbs: map[string]*verbUse{}, hasTwoFields: p.resultsAreExplicit && options.dump == nil,
		hasKeylessModel: options.Model == "unordered-queue"}
	for i := range p.operations {
		o := &p.operations[i]
		if s.verbs[o.verb] == nil {
			s.verbs[o.verb] = &verbUse{first: o}
		}
		use := s.verbs[o.verb]
		use.argument.add(o.value)
		use.refusesByError = use.refusesByError || o.failure != nil
		s.keys.add(o.key)
		if s.hasTwoFields && o.reads() && o.value.kind == number {
			s.arguments.zeros++ // The field holds the result, so the read had no argument.
		} else {
			s.arguments.add(o.value)
		}
		switch {
		case o.saidOK:
			use.result.others++
			s.writesSayOK = s.writesSayOK || !o.isConditional()
		case o.outcome == "ok" && o.returns == "":
			use.result.add(o.answer)
			s.hasRead = s.hasRead || o.reads()
		}
		if o.observes() && o.outcome == "ok" || o.verb == "txn" {
			s.readsList = s.readsList || len(o.answer.items) > 0 && o.value.isZero() ||
				s.hasTwoFields && o.reads() && len(o.value.items) > 0 && o.answer.isZero()
			s.readsSomething = s.readsSomething || !o.answer.isZero() || !o.value.isZero()
			s.readsHaveFlag = s.readsHaveFlag || o.answer.kind == boolean
		}
		s.hasKeylessModel = s.hasKeylessModel ||
			slices.Contains([]string{"acquire", "release", "txn", "transfer", "drain"}, o.verb)
	}
	return s
}

// A zeroMeaning says how to read a field that is zero in all operations of one verb.
type zeroMeaning uint8

const (
	zeroCounts zeroMeaning = iota
	zeroIsUnused
	zeroIsAmbiguous
)

func (s *survey) meaningOfArgument(use *verbUse) zeroMeaning {
	o := use.first
	hasDefaultAmount := o.counts() && o.verb != "add"
	switch {
	case !use.argument.isOnlyZero():
	case hasDefaultAmount && use.argument.hasNumber:
		return zeroIsAmbiguous
	case hasDefaultAmount, o.verb == "delete", o.verb == "acquire", o.verb == "release",
		o.observes() && (!s.hasTwoFields || use.result.isSet() && use.argument.missing == 0):
		return zeroIsUnused
	}
	return zeroCounts
}

func (s *survey) meaningOfResult(use *verbUse) zeroMeaning {
	o, isFlag := use.first, use.result.isFlag()
	switch {
	case !use.result.isOnlyZero(), o.isConditional() && isFlag, o.counts() && !s.hasRead,
		o.observes() && !(s.hasTwoFields && isFlag && use.argument.hasNonBoolean):
		return zeroCounts
	case isFlag && s.readsHaveFlag && s.readsSomething && !s.writesSayOK:
		return zeroIsUnused // The struct has a flag for other operations, and even a read that succeeds has it.
	case isFlag, use.result.hasNumber && (o.isConditional() && !use.refusesByError || o.counts() && !s.readsList):
		return zeroIsAmbiguous
	}
	return zeroIsUnused
}

// mishapField matches the names of fields whose zero says only that a call went smoothly.
var mishapField = regexp.MustCompile(`(?i)^(retry|retries|retried|attempts?|redirects?|timed?[-_]?outs?|unknown)$`)

// mayHideAnswer reports whether an unknown field that always has this zero value could be the
// response of some operations, because they show none elsewhere.
func (s *survey) mayHideAnswer(name string, zero value) bool {
	if mishapField.MatchString(name) {
		return false
	}
	for _, use := range s.verbs {
		switch o := use.first; {
		case o.observes(), use.result.others > 0 && (s.hasTwoFields || use.result.isFlag()), use.refusesByError:
		case o.isConditional():
			if !use.result.isFlag() && (zero.kind == boolean || zero.kind == number) {
				return true
			}
		case zero.kind == number && o.counts() && !s.readsList, zero.kind == boolean && !s.readsSomething:
			return true
		}
	}
	return false
}

// parseUnused returns the fields whose ambiguous zeros mean nothing.
func parseUnused(asked string) map[string]bool {
	unused := map[string]bool{}
	for field := range strings.SplitSeq(cmp.Or(asked, "value,result"), ",") {
		if field = strings.TrimSpace(field); field != "value" && field != "result" && asked != "none" {
			rescue.Fail(fmt.Errorf("invalid --unused %.60q: must be value, result, both as in value,result, or none", asked))
		}
		unused[field] = true
	}
	return unused
}

// dropUnusedFields removes the zero values that stand for nothing.
func (p *pairing) dropUnusedFields(options Options) {
	s, meanings, unused := p.survey(options), parseReturns(options.Returns), parseUnused(options.Unused)
	ambiguous := map[string]*operation{} // by field
	for _, verb := range slices.Sorted(maps.Keys(s.verbs)) {
		use := s.verbs[verb]
		o, argument, result := use.first, s.meaningOfArgument(use), s.meaningOfResult(use)
		isSettled := slices.Contains(p.harmless, "result") || options.dump != nil ||
			o.isConditional() && parseOmissions(options.Omitted).condition != ""
		// A lock that refuses every call is broken, unless the user says that its result is unused.
		// A correct cas may refuse every call.
		isUnusedByLock := (verb == "acquire" || verb == "release") && use.result.isOnlyZero() &&
			options.Unused != "" && unused["result"]
		if meanings.of(verb) != "" {
			result = zeroCounts
		} else if result == zeroIsAmbiguous && isSettled || isUnusedByLock {
			result = zeroIsUnused
		}

		drops := func(field string, meaning zeroMeaning) bool {
			if meaning == zeroIsAmbiguous {
				ambiguous[field] = cmp.Or(ambiguous[field], o)
				return unused[field]
			}
			return meaning == zeroIsUnused
		}
		use.dropsArgument, use.dropsResult = drops("value", argument), drops("result", result)
		use.isRefused = result == zeroIsAmbiguous && !use.dropsResult && (use.result.isFlag() || o.isConditional())
		if result == zeroIsUnused && (s.hasTwoFields || o.counts()) {
			p.presumedUnused = append(p.presumedUnused, "the result of "+verb)
		}
	}

	for i := range p.operations {
		s.rewrite(&p.operations[i])
	}
	if options.Unused == "" {
		p.doubtZeros(s, ambiguous, options)
	}
	p.ignoreZeroFields(s)
	if p.presumedUnused != nil {
		p.assume("what is always zero means nothing: " + strings.Join(p.presumedUnused, ", "))
	}
}

func (s *survey) rewrite(o *operation) {
	use := s.verbs[o.verb]
	if use.dropsArgument {
		o.value = value{}
	}
	switch {
	case o.returns != "":
	case use.dropsResult:
		o.answer = value{}
	case !use.isRefused || o.outcome != "ok" || o.answer.kind == nothing:
	case o.isConditional():
		o.answer = booleanValue(false)
	case o.observes(): // It has found nothing.
		o.value, o.answer = value{}, value{}
	case !o.repeatsInvocation():
		o.outcome, o.answer = "fail", value{}
	}
	if s.hasKeylessModel && s.keys.isOnlyZero() {
		o.key, o.hasKey = value{}, false
	}
	if s.hasTwoFields {
		o.takeResultFromValue()
	}
}

// doubtZeros records the readings in which ambiguous zeros count.
func (p *pairing) doubtZeros(s *survey, ambiguous map[string]*operation, options Options) {
	argument, result := ambiguous["value"], ambiguous["result"]
	const one = "%s: the %s of %s is always %s, and the verdict depends on it; pass --unused %[2]s if the harness " +
		"never sets it, and otherwise --unused none"
	var reason string
	others := []string{"none"}
	switch {
	case argument != nil && result != nil:
		others = append(others, "value", "result")
		reason = fmt.Sprintf("%s: the value of %s and the result of %s are always zero, and the verdict depends on it; "+
			"pass --unused value,result if the harness never sets them, and otherwise name one of the two, or none",
			p.where(argument.line), argument.verb, result.verb)
	case argument != nil:
		reason = fmt.Sprintf(one, p.where(argument.line), "value", argument.verb, "0")
	case result != nil:
		reason = fmt.Sprintf(one, p.where(result.line), "result", result.verb, "0 or false")
	default:
		return
	}

	// An argument is the harness's choice, and no test only ever adds 0 to a counter. So if even the
	// reads have the field, and no argument is other than 0, a counter that moves is not in doubt.
	isNeverSet := argument != nil && s.hasRead && s.arguments.zeros == len(p.operations)
	if isNeverSet {
		p.presumedUnused = append(p.presumedUnused, "the value of "+argument.verb)
	}
	for _, options.Unused = range others {
		overturns := anyVerdict
		if isNeverSet && options.Unused != "value" {
			overturns = onlyViolation
		}
		p.doubt(overturns, options, reason).mayNotFit = true
	}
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
	name, zero value
	records    int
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
			field.name, field.zero = name, member
		}
	case matters:
		r.ignoreField(name.line, name.text, name.String())
	}
}

// ignoreZeroFields reports the unknown fields that only some records have. No struct writes those,
// so "acknowledged": false may be how a harness marks a failure. It also reports those that could
// be a response.
func (p *pairing) ignoreZeroFields(s *survey) {
	byLine := func(a, b *zeroField) int {
		return cmp.Or(cmp.Compare(a.name.line, b.name.line), strings.Compare(a.name.text, b.name.text))
	}
	for _, field := range slices.SortedFunc(maps.Values(p.zeroFields), byLine) {
		switch name := field.name; {
		case name.line == 0:
		case field.records != p.clientRecords || slices.Contains(p.harmless, name.text),
			s.mayHideAnswer(name.text, field.zero):
			p.ignoreField(name.line, name.text, name.String())
		case len(p.presumedUnused) < maxIgnored:
			p.presumedUnused = append(p.presumedUnused, "the field "+name.String())
		}
	}
}
