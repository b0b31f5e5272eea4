package scenario

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/impl/trace"
)

// This file knows which words the text of a message, a role, a timer, a response or a chosen value
// can have. vocabulary.go uses that to refuse a misspelled pattern, such as "Acept slot=2".
//
// The words are not listed by hand. For each type, the file fills in sample values by reflection,
// in several variants, and prints them. So a new message or field needs no entry here. The shape of
// a text is the text with all its values made equal: bal=(2,N1) and bal=(7,N3) have the same shape.
// A term of a pattern, which is usually one word, is possible if some sample has its shape.

// A form describes the texts of one type of message, role or the like. newForm builds it from a
// function that prints one variant of a sample.
type form struct {
	name    string   // the word that selects the type; may be empty
	example string   // a sample to show in errors
	shapes  []string // the shapes of all samples
}

func newForm(name string, sample func(variant int) string) form {
	f := form{name: name, example: sample(exampleVariant)}
	for variant := range variants {
		f.shapes = append(f.shapes, shapeOf(sample(variant)))
	}
	return f
}

var (
	numberPattern = regexp.MustCompile(`[1-9]\d*`) // a leading zero stays, because no text has one
	diskPattern   = regexp.MustCompile(`\b(disk[= ])[0-9a-f]+`)
	otherValues   = strings.NewReplacer("false", "true", "nobody", "N0", "(-)", "(0,N0)")
)

// shapeOf replaces each value in a text by a fixed value of its type: bal=(2,N1) has the shape
// bal=(0,N0).
func shapeOf(text string) string {
	text = diskPattern.ReplaceAllString(withoutTexts(text), "${1}0")
	return otherValues.Replace(numberPattern.ReplaceAllString(text, "0"))
}

// allows reports whether something of this form can have a term with the given shape.
func (f form) allows(shape string) bool {
	if parts := strings.Fields(shape); len(parts) > 1 && !wordPair.MatchString(shape) { // a list, of any length
		all := strings.Fields(strings.Join(f.shapes, " "))
		return !slices.ContainsFunc(parts, func(part string) bool { return !slices.Contains(all, part) })
	}
	key, _, isField := strings.Cut(shape, "=")
	return slices.ContainsFunc(f.shapes, func(sample string) bool {
		takesAnyWord := isField && hasTerm(sample, key+"="+sampleText)
		return takesAnyWord || hasTerm(sample, shape)
	})
}

// allowsSeveral reports whether something of this form can have two terms with the given shape.
func (f form) allowsSeveral(shape string) bool {
	return slices.ContainsFunc(f.shapes, func(sample string) bool { return strings.Count(sample, shape) > 1 })
}

// messageForms has a form for each type of message.
var messageForms = sync.OnceValue(func() []form { return formsOfMessages(trace.Messages()) })

func formsOfMessages(messages map[string]paxos.Message) (forms []form) {
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		envelope := func(variant int) paxos.Envelope {
			m := reflect.New(reflect.TypeOf(messages[name])).Elem()
			fill(m, variant)
			return paxos.Envelope{From: 1, To: 2, Message: m.Interface().(paxos.Message)}
		}
		f := newForm(name, func(variant int) string { return messageWords(envelope(variant)) })
		f.example = envelope(exampleVariant).String()
		forms = append(forms, f)
	}
	return forms
}

var (
	roleForms     = sync.OnceValue(func() []form { return formsOfRoles(Describe) })
	roleNameForms = sync.OnceValue(func() []form { return formsOfRoles(roleName) })
)

// formsOfRoles returns a form for each role. paxos.Constructors has a field for each, by its name.
func formsOfRoles(describe func(paxos.Role) string) (forms []form) {
	for field := range reflect.TypeFor[paxos.Constructors]().Fields() {
		forms = append(forms, newForm(field.Name, func(variant int) string {
			for _, r := range rolesWithState() {
				if v := reflect.ValueOf(r).Elem(); v.Type().Name() == field.Name {
					fill(v, variant)
					return describe(r)
				}
			}
			return field.Name
		}))
	}
	return forms
}

// timerForms returns a form for each kind of timer of each role. Only a running role tells which
// kinds it has, so the other roles are taken to have all.
func (m *Member) timerForms() (forms []form) {
	for _, role := range roleNameForms() {
		kinds := timerKinds()
		for _, r := range m.Node.Roles() {
			if hasTerm(roleName(r), role.name) {
				kinds = slices.DeleteFunc(kinds, func(kind paxos.TimerKind) bool {
					action, _ := trace.TimerAction(m.Node, paxos.Timer{Role: r.ID(), Kind: kind})
					return action == ""
				})
			}
		}
		for _, kind := range kinds {
			text := role.example + " " + kind.String()
			forms = append(forms, form{name: kind.String(), example: text, shapes: []string{shapeOf(text)}})
		}
	}
	return forms
}

// timerKinds returns the kinds of timers that a role can set.
func timerKinds() (kinds []paxos.TimerKind) {
	defer func() { _ = recover() }() // String panics after the last kind
	for kind := paxos.Started + 1; kind != 0 && kind.String() != ""; kind++ {
		kinds = append(kinds, kind)
	}
	return kinds
}

// responseForms has the forms of the responses to a command and to a read, whose client is 0.
var responseForms = sync.OnceValue(func() []form {
	response := func(client paxos.ClientID) func(int) string {
		return func(int) string {
			return describeResponse(paxos.Answer{ClientID: client, Seq: 1, Slot: 2, Output: "x=5"})
		}
	}
	return []form{newForm("", response(1)), newForm("read", response(0))}
})

var chosenForms = sync.OnceValue(func() []form {
	return []form{newForm("", func(variant int) string {
		return describeChosen(2, sampleBallot, sampleProposals[variant%len(sampleProposals)])
	})}
})

// The variants of a sample combine each of the four kinds of proposal or voter with each of the
// three lengths of a list.
const (
	variants       = 12
	exampleVariant = 4      // a command, and lists of one item
	sampleText     = "TEXT" // in a field that is printed without quotes, it stands for any word
)

var (
	sampleLengths   = [3]int{0, 1, 3}
	sampleBallot    = paxos.Ballot{N: 1, Leader: 1}
	sampleProposals = [4]paxos.Proposal{
		{Caller: 2, ClientID: 1, Seq: 1, Input: "add x 5"}, paxos.NoopProposal, {Caller: 2, Disk: 0x21}, {Caller: 2},
	}
	sampleVoters = [4]paxos.Voter{{Address: 1, Disk: 1}, {Address: 1, Disk: 1, From: 2}, {Address: 1, From: 2}, {}}
)

// fill sets v, and the exported fields in it, to the values of a variant.
func fill(v reflect.Value, variant int) {
	length, proposal := sampleLengths[variant%len(sampleLengths)], sampleProposals[variant%len(sampleProposals)]
	switch target := v.Addr().Interface().(type) {
	case *paxos.Address:
		*target = 1
	case *paxos.Addresses:
		*target = paxos.AddressesOf([]paxos.Address{1, 2, 3}[:length]...)
	case *paxos.Slot:
		*target = 2
	case *paxos.Ballot:
		*target = sampleBallot
	case *paxos.Proposal:
		*target = proposal
	case *paxos.Voter:
		*target = sampleVoters[variant%len(sampleVoters)]
	case *paxos.Machine:
		*target = registers.Registers{"x": 5}
	case *paxos.Slots[paxos.Proposal]:
		fillSlots(target, proposal, length)
	case *paxos.Slots[paxos.Vote]:
		fillSlots(target, paxos.Vote{BallotNum: sampleBallot, Proposal: proposal}, length)
	case *paxos.Slots[*paxos.Commander]:
		fillSlots(target, new(paxos.Commander), length)
	default:
		fillByKind(v, variant, length)
	}
}

func fillSlots[T any](slots *paxos.Slots[T], value T, length int) {
	for i := range paxos.Slot(length) {
		slots.Put(2+i, value)
	}
}

// fillByKind is fill for the types that need no particular sample.
func fillByKind(v reflect.Value, variant, length int) {
	switch {
	case v.CanUint():
		v.SetUint(uint64(variant)) // the variants then cover the names of an enumeration
	case v.CanInt():
		v.SetInt(int64(variant))
	case v.Kind() == reflect.Bool:
		v.SetBool(variant%2 == 1)
	case v.Kind() == reflect.String:
		v.SetString(sampleText)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		for i := range length {
			fill(v.Index(i), variant)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field, variant)
			}
		}
	}
}
