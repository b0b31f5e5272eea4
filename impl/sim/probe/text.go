package probe

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// This file has the two texts of a probe's plan. A probe checks that a call ends under faults, and
// its plan is a list of stages, each with its faults and calls. A saved run, or schedule, has a
// line of name=value pairs for each stage, which String writes and ParseStage reads. A report has
// sentences, which Describe and Narrate write.

// String returns the lines that the plan has in a schedule.
func (p *Plan) String() string {
	text := fmt.Sprintf("probe %d\n", p.Seed)
	for _, s := range p.Stages {
		text += fmt.Sprintf("stage %v\n", s)
	}
	return text
}

// String returns the fields that are set, as in "delay=50ms down=N3 cut=N1->N2 write=N2 for=1.5s".
func (s Stage) String() string {
	var words []string
	add := func(isSet bool, name string, value any) {
		if isSet {
			words = append(words, fmt.Sprintf("%s=%v", name, value))
		}
	}
	add(true, "delay", s.Delay)
	add(s.Down != 0, "down", join(s.Down.List(), ","))
	add(len(s.Cut) > 0, "cut", join(s.Cut, ","))
	add(len(s.Flaps) > 0, "flap", join(s.Flaps, ","))
	add(s.Learner != 0, "learner", s.Learner)
	add(s.Writer != 0, "writer", s.Writer)
	add(s.Campaign != 0, "campaign", s.Campaign)
	add(s.Write != 0, "write", s.Write)
	add(s.Burst != 0, "burst", s.Burst)
	add(s.Read != 0, "read", s.Read)
	add(s.For != 0, "for", s.For)
	return strings.Join(words, " ")
}

func join[T fmt.Stringer](list []T, separator string) string {
	var words []string
	for _, x := range list {
		words = append(words, x.String())
	}
	return strings.Join(words, separator)
}

// ParseStage reads the output of Stage.String, for a cluster of this many nodes.
func ParseStage(text string, nodes int) (s Stage, err error) {
	given := map[string]bool{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		if given[name] {
			return s, fmt.Errorf("%s is given twice", name)
		}
		given[name] = true
		if err := s.set(name, value); err != nil {
			return s, fmt.Errorf("%.40q: %w", word, err)
		}
	}
	return s, s.validate(nodes)
}

// set parses the value of one field.
func (s *Stage) set(name, value string) (err error) {
	node := func(text string) (a paxos.NodeID) {
		if a.UnmarshalText([]byte(text)) != nil || a == 0 {
			err = cmp.Or(err, fmt.Errorf("expected a node such as N1, got %.40q", text))
		}
		return a
	}
	switch name {
	case "delay":
		s.Delay, err = time.ParseDuration(value)
	case "for":
		s.For, err = time.ParseDuration(value)
	case "down":
		for a := range strings.SplitSeq(value, ",") {
			s.Down = s.Down.With(node(a))
		}
	case "cut":
		for link := range strings.SplitSeq(value, ",") {
			from, to, _ := strings.Cut(link, "->")
			s.Cut = append(s.Cut, Link{node(from), node(to)})
		}
	case "flap":
		for text := range strings.SplitSeq(value, ",") {
			f, err := parseFlap(text)
			if err != nil {
				return err
			}
			s.Flaps = append(s.Flaps, f)
		}
	case "learner":
		s.Learner = node(value)
	case "writer":
		s.Writer = node(value)
	case "campaign":
		s.Campaign = node(value)
	case "write":
		s.Write = node(value)
	case "read":
		s.Read = node(value)
	case "burst":
		if s.Burst, err = strconv.Atoi(value); err != nil {
			return fmt.Errorf("expected a number, got %.40q", value)
		}
	default:
		return errors.New("unknown field; use delay, down, cut, flap, learner, writer, " +
			"campaign, write, burst, read or for")
	}
	return err
}

// DescribeCuts says in words which links the stage cuts.
func (s *Stage) DescribeCuts() string {
	if len(s.Cut) == 0 {
		return "all links work"
	}
	return "messages are lost on " + join(s.Cut, ", ")
}

// Describe says in words what is broken in the stage, and what else goes on.
func (s *Stage) Describe() string {
	var parts []string
	for _, a := range s.Down.List() {
		parts = append(parts, fmt.Sprintf("%v is down", a))
	}
	for _, f := range s.Flaps {
		parts = append(parts, f.Describe())
	}
	if len(s.Cut) > 0 || len(s.Flaps) == 0 {
		parts = append(parts, s.DescribeCuts())
	}
	if s.Learner != 0 {
		parts = append(parts, fmt.Sprintf("%v asks for no vote", s.Learner))
	}
	if s.Delay > 0 {
		parts = append(parts, fmt.Sprintf("a message takes up to %v", s.Delay))
	}
	if s.Writer != 0 {
		parts = append(parts, fmt.Sprintf("other clients keep writing at %v", s.Writer))
	}
	return strings.Join(parts, "; ")
}

// Narrate returns a sentence for each stage.
func (p *Plan) Narrate() (sentences []string) {
	for i, s := range p.Stages {
		text := fmt.Sprintf("For %v, %s", s.For, s.Describe())
		if i == len(p.Stages)-1 {
			text = "From then on, " + s.Describe()
		}
		if s.Campaign != 0 {
			text += fmt.Sprintf(". %v is asked to lead", s.Campaign)
		}
		if s.Burst > 0 {
			text += fmt.Sprintf(". %d clients write at %v", 1+s.Burst, s.Write)
		} else if s.Write != 0 {
			text += fmt.Sprintf(". A client writes at %v", s.Write)
		}
		if s.Read != 0 {
			text += fmt.Sprintf(". A client reads at %v", s.Read)
		}
		sentences = append(sentences, text)
	}
	return sentences
}
