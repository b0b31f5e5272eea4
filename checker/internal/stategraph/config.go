package stategraph

// This file reads a configuration file of TLC into a model.Config, so that the Go specification and
// TLC check the same model: start reading at ReadConfig. It does not evaluate TLA+. It knows each
// constant by name, and reads only plain values, such as numbers and sets of numbers.
//
// ReadConfig rejects all that it does not know, because the Go specification would otherwise check
// another model. ReadExtension is lenient: it serves the replay of TLC's behaviors (sequences of
// states), which needs little more than the constants.

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
)

// configReader reads one configuration file.
type configReader struct {
	definitions map[string]string // the modules' definitions, by name
	seen        map[string]bool   // the constants that were read, and INIT and NEXT
	config      model.Config
	others      map[string]string     // collects unknown constants; if nil, they are an error
	overrides   []func(*model.Config) // applied last, because they may depend on constants
}

// ReadConfig reads a TLC configuration file, and the definitions that it names. Anything unknown to
// this package is an *[tlc.InputError].
func ReadConfig(module, cfg string) (*model.Config, error) {
	r := configReader{}
	return r.read(cfg, filepath.Join(filepath.Dir(module), "MultiPaxos.tla"), module)
}

// ReadExtension reads a configuration for any module that extends MultiPaxos.tla, such as
// Flaws.tla, which adds known bugs. others holds the constants that this package does not know, and
// the overridden operators.
func ReadExtension(module, cfg string) (c *model.Config, others map[string]string, err error) {
	r := configReader{others: map[string]string{}}
	c, err = r.read(cfg, module)
	return c, r.others, err
}

// isLenient reports whether the reader accepts what it does not know.
func (r *configReader) isLenient() bool { return r.others != nil }

func (r *configReader) read(cfg string, modules ...string) (*model.Config, error) {
	r.definitions, r.seen = map[string]string{}, map[string]bool{}
	for _, path := range modules {
		if err := tlc.ReadDefinitions(path, r.definitions); err != nil {
			return nil, err
		}
	}
	settings, err := tlc.ReadConfig(cfg)
	if err != nil {
		return nil, err
	}
	for _, s := range splitAssignments(settings) {
		if err := r.readSetting(s.Keyword, s.Text); err != nil {
			return nil, &tlc.InputError{File: cfg, Line: s.Line, Msg: err.Error()}
		}
	}
	if err := r.finish(); err != nil {
		return nil, &tlc.InputError{File: cfg, Msg: err.Error()}
	}
	return &r.config, nil
}

// assignmentStart matches the name and the operator of an assignment. It also matches a whole
// string, so that an equals sign inside a string is skipped.
var assignmentStart = regexp.MustCompile(`"[^"]*"|\w+\s*(=|<-)`)

// splitAssignments rearranges the lines of CONSTANTS so that each setting has exactly one
// assignment. Like TLC, it ignores where those lines break.
func splitAssignments(settings []tlc.Setting) (split []tlc.Setting) {
	isConstant := func(s tlc.Setting) bool { return strings.HasPrefix(s.Keyword, "CONSTANT") }
	for len(settings) > 0 {
		s := settings[0]
		settings = settings[1:]
		if !isConstant(s) {
			split = append(split, s)
			continue
		}
		for len(settings) > 0 && isConstant(settings[0]) && continues(s.Text, settings[0].Text) {
			s.Text, settings = s.Text+" "+settings[0].Text, settings[1:]
		}
		from := 0
		for _, at := range assignmentStart.FindAllStringIndex(s.Text, -1) {
			if at[0] > 0 && s.Text[at[0]] != '"' {
				split = append(split, tlc.Setting{Line: s.Line, Keyword: s.Keyword, Text: s.Text[from:at[0]]})
				from = at[0]
			}
		}
		s.Text = s.Text[from:]
		split = append(split, s)
	}
	return split
}

// continues reports whether the next line belongs to the last assignment of text.
func continues(text, next string) bool {
	if strings.HasPrefix(next, "=") || strings.HasPrefix(next, "<-") {
		return true
	}
	return strings.HasSuffix(text, "=") || strings.HasSuffix(text, "<-") ||
		strings.Count(text, "{") > strings.Count(text, "}")
}

var word = regexp.MustCompile(`\w+`)

func (r *configReader) readSetting(keyword, text string) error {
	c, isLenient := &r.config, r.isLenient()
	switch keyword {
	case "CONSTANT", "CONSTANTS":
		return r.readConstant(text)
	case "INIT", "NEXT":
		if r.seen[keyword] {
			return fmt.Errorf("duplicate %s", keyword)
		}
		r.seen[keyword] = true
		if keyword == "INIT" {
			c.Start = text
			return checkSupported(isLenient || model.Inits[text] != nil, "initial predicate", text)
		}
		c.Next = r.findActions(text)
		return checkSupported(isLenient || len(c.Next) > 0, "next-state action", text)
	case "SPECIFICATION":
		if isLenient {
			r.seen["INIT"], r.seen["NEXT"] = true, true
			return nil
		}
		return fmt.Errorf("unsupported setting %q: the model must have INIT and NEXT", keyword+" "+text)
	case "SYMMETRY":
		c.Symmetry = true
		return checkSupported(text == "Symmetry", "symmetry", text)
	case "ACTION_CONSTRAINT":
		c.IsBounded = true
		return checkSupported(text == "Bounded", "constraint", text)
	case "INVARIANT", "INVARIANTS", "PROPERTY", "PROPERTIES":
		if isLenient {
			return nil
		}
		return r.readProperties(keyword, strings.Fields(text))
	}
	if isLenient {
		return nil
	}
	return fmt.Errorf("unsupported setting %q", strings.TrimSpace(keyword+" "+text))
}

func checkSupported(known bool, what, name string) error {
	if known {
		return nil
	}
	return fmt.Errorf("unsupported %s %q", what, name)
}

func (r *configReader) readProperties(keyword string, names []string) error {
	for _, name := range names {
		known := slices.ContainsFunc(model.Invariants, func(i model.Invariant) bool { return i.Name == name })
		into := &r.config.Invariants
		if strings.HasPrefix(keyword, "PROPERT") {
			known = slices.ContainsFunc(model.StepInvariants,
				func(i model.StepInvariant) bool { return i.Name == name })
			into = &r.config.Properties
		}
		if err := checkSupported(known, "property", name); err != nil {
			return err
		}
		*into = append(*into, name)
	}
	return nil
}

// findActions returns the actions that a definition refers to, directly or indirectly.
func (r *configReader) findActions(name string) []string {
	var found []string
	visited := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if visited[name] {
			return
		}
		visited[name] = true
		if slices.ContainsFunc(model.Actions, func(a model.Action) bool { return a.Name == name }) {
			found = append(found, name)
			return
		}
		for _, part := range word.FindAllString(r.definitions[name], -1) {
			visit(part)
		}
	}
	visit(name)
	return found
}

var assignment = regexp.MustCompile(`^(\w+)\s*(=|<-)\s*(\S.*)$`)

// overrides are the substitutions whose definitions are not plain values, each with its effect on a
// Config.
var overrides = map[string]func(c *model.Config){
	"Kept <- Useful":    func(c *model.Config) { c.Reduced = true },
	"Learners <- Nodes": func(c *model.Config) { c.Learners = c.Nodes },
	"Windows <- UpToWindow": func(c *model.Config) {
		for window := range c.Window + 1 {
			c.Windows = append(c.Windows, window)
		}
	},
	"ResignChoices <- AlwaysResigns": func(c *model.Config) { c.EitherRestart = false },
}

// readConstant reads an assignment: "Name = value" or "Name <- definition".
func (r *configReader) readConstant(text string) error {
	text = strings.TrimSpace(text)
	parts := assignment.FindStringSubmatch(text)
	if parts == nil {
		return fmt.Errorf("%q is neither \"name = value\" nor \"name <- definition\"", text)
	}
	name, operator, value := parts[1], parts[2], parts[3]
	if r.seen[name] {
		return fmt.Errorf("duplicate constant %s", name)
	}
	r.seen[name] = true
	if set := overrides[name+" <- "+value]; set != nil {
		r.overrides = append(r.overrides, set)
		return nil
	}
	if r.isLenient() && !slices.Contains(constantNames, name) && !slices.Contains(optionalConstants, name) {
		r.others[name] = value
		return nil
	}
	if operator == "<-" && name != "Commands" {
		definition, defined := r.definitions[value]
		if !defined {
			return fmt.Errorf("constant %s: found no definition of %s", name, value)
		}
		value = definition
	}
	if err := r.assign(name, value); err != nil {
		return fmt.Errorf("constant %s: %w", name, err)
	}
	return nil
}

// constantNames lists the constants that a configuration must set.
var constantNames = []string{"Nodes", "Commands", "Clients", "MaxSeq", "Callers", "Candidates", "Follow",
	"Heartbeats", "CheckpointEvery", "Window", "MaxCrashes", "MaxDisks", "Founder", "MaxSlot", "ProposedSlots",
	"MaxBallot", "None"}

// constantsOfMC lists those that MC.tla adds to the constants of MultiPaxos.tla.
var constantsOfMC = []string{"Clients", "MaxSeq", "MaxSlot", "ProposedSlots", "MaxBallot"}

// optionalConstants lists the constants and definitions that have a default in a Config.
var optionalConstants = []string{"Alpha", "FirstMembers", "Removable", "Reads", "MaxSessions", "DisksReturn", "AnyPeer",
	"BatchSizes", "Learners", "Windows"}

// assign parses the value of a constant, and stores it in the Config.
func (r *configReader) assign(name, value string) (err error) {
	c, isLenient := &r.config, r.isLenient()
	sets := map[string]*[]int{"Nodes": &c.Nodes, "Callers": &c.Callers,
		"Candidates": &c.Candidates, "FirstMembers": &c.FirstMembers, "Removable": &c.Removable, "Reads": &c.Reads,
		"ProposedSlots": &c.ProposedSlots, "Learners": &c.Learners, "Windows": &c.Windows}
	flags := map[string]*bool{"Follow": &c.Follow, "Heartbeats": &c.Heartbeats,
		"DisksReturn": &c.DisksReturn, "AnyPeer": &c.AnyPeer}
	numbers := map[string]*int{"Alpha": &c.Alpha, "MaxSessions": &c.MaxSessions,
		"MaxSeq": &c.MaxSeq, "CheckpointEvery": &c.CheckpointEvery, "Window": &c.Window, "MaxCrashes": &c.MaxCrashes,
		"MaxDisks": &c.MaxDisks, "Founder": &c.Founder, "MaxSlot": &c.MaxSlot}
	switch {
	case name == "Commands":
		if isLenient && value == "OneCommand" {
			c.Clients, c.MaxSeq = []string{"1"}, 1
			return nil
		}
		return checkSupported(value == "MCCommands", "commands", value)
	case name == "None":
		return checkSupported(value == "None", "value", value)
	case name == "BatchSizes":
		sizes, _ := parseNumbers(value, "{", "}")
		isDefault := slices.Equal(sizes, []int{model.CatchupBatch})
		if isLenient && !isDefault {
			r.others[name] = value
		}
		return checkSupported(isDefault || isLenient, "batch sizes", value)
	case name == "Clients":
		c.Clients = word.FindAllString(value, -1)
		slices.Sort(c.Clients)
	case name == "MaxBallot":
		c.MaxBallot, err = parseNumbers(value, "<<", ">>")
	case sets[name] != nil:
		*sets[name], err = parseNumbers(value, "{", "}")
	case flags[name] != nil:
		*flags[name] = value == "TRUE"
		return checkSupported(value == "TRUE" || value == "FALSE", "Boolean", value)
	case numbers[name] != nil:
		*numbers[name], err = strconv.Atoi(value)
	default:
		return errors.New("not a constant of the specification")
	}
	return err
}

// parseNumbers parses a set or a sequence of numbers, between the given brackets. It sorts a set.
func parseNumbers(text, open, end string) ([]int, error) {
	inner, opened := strings.CutPrefix(text, open)
	inner, closed := strings.CutSuffix(inner, end)
	if !opened || !closed {
		return nil, fmt.Errorf("%q is not of the form %s...%s", text, open, end)
	}
	var numbers []int
	for field := range strings.SplitSeq(inner, ",") {
		if strings.TrimSpace(inner) == "" {
			break
		}
		n, err := strconv.Atoi(strings.TrimSpace(field))
		if err != nil {
			return nil, fmt.Errorf("%q is not a number", field)
		}
		numbers = append(numbers, n)
	}
	if open == "{" {
		slices.Sort(numbers)
	}
	return numbers, nil
}

// finish checks that nothing is missing and derives the commands.
func (r *configReader) finish() error {
	for _, name := range append([]string{"INIT", "NEXT"}, constantNames...) {
		isOptional := r.isLenient() && slices.Contains(constantsOfMC, name)
		if !r.seen[name] && !isOptional {
			return fmt.Errorf("%s is missing", name)
		}
	}
	c := &r.config
	// If a leader can restart, it may then follow either a peer or itself. An override can forbid
	// the second choice.
	c.EitherRestart = c.Follow && c.MaxCrashes > 0 && len(c.Nodes) > 1 &&
		(slices.Contains(c.Next, "CrashRestart") || slices.Contains(c.Next, "ReturnRestart"))
	for _, set := range r.overrides {
		set(c)
	}
	for i, n := range c.Nodes {
		if n != i+1 {
			return fmt.Errorf("nodes %v must be numbered from 1 without gaps", c.Nodes)
		}
	}
	lacksBound := c.IsBounded && len(c.MaxBallot) < len(c.Nodes)
	if len(c.Nodes) == 0 || lacksBound {
		return fmt.Errorf("a model needs at least one node, and a MaxBallot for each: it has %d and %d",
			len(c.Nodes), len(c.MaxBallot))
	}
	if c.MaxDisks < 1 {
		return errors.New("MaxDisks must be at least 1")
	}
	if c.Founder != model.Nobody && !c.IsNode(c.Founder) {
		return fmt.Errorf("founder %d is not among the nodes %v", c.Founder, c.Nodes)
	}
	// In a Config, zero stands for the default value.
	if slices.Equal(c.FirstMembers, c.Nodes) {
		c.FirstMembers = nil
	}
	if c.Alpha == model.Alpha {
		c.Alpha = 0
	}
	if c.MaxSessions == model.MaxSessions {
		c.MaxSessions = 0
	}
	for client := range c.Clients {
		for seq := 1; seq <= c.MaxSeq; seq++ {
			c.Commands = append(c.Commands, model.Command{ClientID: client + 1, Seq: seq})
		}
	}
	return nil
}
