package flawdocs

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/rules"
	"multipaxos/checker/tlc"
)

// Prefixes of model names: any model of Flaws.tla, a control, and a model with only one half of a
// two-part flaw, which passes.
const (
	Prefix        = "flaw-"
	ControlPrefix = "flaw-control-"
	AlonePrefix   = "flaw-alone-"
)

// A Flaw is a model of the specification with one rule removed.
type Flaw struct {
	ID        string // ID is the bug's name in docs/learn/published-design.md, or a word.
	Entry     tlc.Entry
	Control   string     // Control names the same model without the flaw.
	Overrides []Override // Overrides lists the replaced operators.
	Rules     []string   // Rules quotes the rules that the overrides remove.
	Mutant    string     // Mutant is the path of the same bug in the Go code, if any.
	Diagram   string     // Diagram shows the shortest counterexample.
}

// An Override replaces an operator of MultiPaxos.tla by one of Flaws.tla.
type Override struct{ Operator, By string }

// Read returns the flaws in the order of models.json. root is the repository's root.
func Read(root string) ([]Flaw, error) {
	spec := filepath.Join(root, "spec")
	entries, err := tlc.ReadModels(filepath.Join(spec, tlc.ModelsFile))
	if err != nil {
		return nil, err
	}
	module, err := os.ReadFile(filepath.Join(spec, "Flaws.tla"))
	if err != nil {
		return nil, err
	}
	var list []Flaw
	for _, e := range entries {
		if !strings.HasPrefix(e.Name, Prefix) || e.Expect != tlc.ExpectViolates {
			continue
		}
		f := Flaw{ID: strings.TrimSuffix(path.Base(e.Cfg), ".cfg"), Entry: e}
		if err := f.read(root, entries, string(module)); err != nil {
			return nil, err
		}
		list = append(list, f)
	}
	return list, nil
}

func (f *Flaw) read(root string, entries []tlc.Entry, module string) error {
	cfg, err := os.ReadFile(filepath.Join(root, "spec", f.Entry.Cfg))
	if err != nil {
		return err
	}
	if !strings.Contains(string(cfg), `\* Counterexample: `) {
		return fmt.Errorf("spec/%s needs a comment that describes its counterexample, as in Half.cfg", f.Entry.Cfg)
	}
	model, overrides := split(string(cfg))
	f.Overrides = overrides
	for _, o := range overrides {
		rule := ruleOf(module, o.By)
		if rule == "" {
			return fmt.Errorf("spec/Flaws.tla: %s needs a comment above it that names the removed rule", o.By)
		}
		if !slices.Contains(f.Rules, rule) {
			f.Rules = append(f.Rules, rule)
		}
	}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(root, "spec", e.Cfg))
		if err != nil {
			return err
		}
		if other, _ := split(string(text)); strings.HasPrefix(e.Name, ControlPrefix) && other == model {
			f.Control = e.Name
		}
	}
	if f.Control == "" {
		return fmt.Errorf("spec/%s has no control: no model %s* is the same without the flaw", f.Entry.Cfg, ControlPrefix)
	}
	mutant := "fuzz/zoo/bugs/" + rules.OfModel(f.Entry.Name).ID + ".diff"
	if _, err := os.Stat(filepath.Join(root, mutant)); err == nil {
		f.Mutant = mutant
	}
	diagram, err := os.ReadFile(filepath.Join(root, "checker/internal/flawdocs", f.Golden()))
	f.Diagram = string(diagram)
	return err
}

// Golden returns the path of the saved counterexample.
func (f *Flaw) Golden() string { return "testdata/" + f.Entry.Name + ".ladder" }

var stepNumber = regexp.MustCompile(`(?m)^[ \d]{2}\d `)

// steps returns the number of the last step in the saved counterexample.
func (f *Flaw) steps() (last int) {
	for _, number := range stepNumber.FindAllString(f.Diagram, -1) {
		last, _ = strconv.Atoi(strings.TrimSpace(number))
	}
	return last
}

var override = regexp.MustCompile(`(?m)^    (\w+) <- (\w+)\n`)

// split separates a configuration into the model, without its properties, and the flaw.
func split(cfg string) (model string, overrides []Override) {
	before, rest, found := strings.Cut(cfg, "    \\* the flaw\n")
	if found {
		flaw, after, _ := strings.Cut(rest, "    \\* the model\n")
		for _, m := range override.FindAllStringSubmatch(flaw, -1) {
			overrides = append(overrides, Override{Operator: m[1], By: m[2]})
		}
		before += after
	}
	model, _, _ = strings.Cut(before, "\nINVARIANT")
	return model, overrides
}

// ruleOf returns the rule in the nearest comment above an operator of Flaws.tla.
func ruleOf(module, operator string) string {
	at := regexp.MustCompile(`(?m)^` + operator + `(\(.*\))? ==`).FindStringIndex(module)
	if at == nil {
		return ""
	}
	comments := regexp.MustCompile(`(?m)^\\\* [\w]+: (.*)$`).FindAllStringSubmatch(module[:at[0]], -1)
	if len(comments) == 0 {
		return ""
	}
	return comments[len(comments)-1][1]
}

// Document returns the text of spec/flaws/README.md. alone lists the models with half a flaw.
func Document(list []Flaw, alone []tlc.Entry) string {
	var b strings.Builder
	b.WriteString(head)
	for _, f := range list {
		b.WriteString(f.row())
	}
	b.WriteString(halves)
	for _, e := range alone {
		fmt.Fprintf(&b, "- [%s](%s)\n", e.Name, path.Base(e.Cfg))
	}
	b.WriteString(tail)
	return b.String()
}

func (f *Flaw) row() string {
	mutant := ""
	if f.Mutant != "" {
		mutant = fmt.Sprintf("[diff](../../%s)", f.Mutant)
	}
	return fmt.Sprintf("| [%s](%[1]s.cfg) | %s | [`%s`](../../checker/internal/flawdocs/%s) | %s |\n",
		f.ID, strings.Join(f.Rules, " "), f.Entry.Property, f.Golden(), mutant)
}
