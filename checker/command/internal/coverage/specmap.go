package coverage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/markdown"
)

// paxosPackage is the package of the role code.
const paxosPackage = "multipaxos/impl/paxos"

// Scenario is a script of impl/paxos/testdata, and the blocks that it executes.
type Scenario struct {
	Name    string
	Profile Profile
}

// Scenarios plays each scenario script on its own. root is the directory of go.mod.
func Scenarios(ctx context.Context, root string) ([]Scenario, error) {
	dir, err := os.MkdirTemp("", "coverage-")
	if err != nil {
		return nil, fmt.Errorf("coverage: %w", err)
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "paxos.test")
	build := append([]string{"test", "-c", "-o", binary}, coverFlags...)
	if err := run(ctx, root, nil, "go", append(build, "./impl/paxos")...); err != nil {
		return nil, err
	}
	scripts, err := ospath.Glob(root, "impl/paxos/testdata/*.txt")
	if err != nil || len(scripts) == 0 {
		return nil, errors.New("coverage: no scenarios in impl/paxos/testdata")
	}
	var list []Scenario
	for _, script := range scripts {
		name := strings.TrimSuffix(filepath.Base(script), ".txt")
		file := filepath.Join(dir, name+".cover")
		play := []string{"-test.run", "^TestScenario$/^" + name + "$", "-test.coverprofile", file}
		if err := run(ctx, filepath.Join(root, "impl/paxos"), nil, binary, play...); err != nil {
			return nil, err
		}
		profile, err := readProfileFile(file)
		if err != nil {
			return nil, err
		}
		list = append(list, Scenario{name, profile})
	}
	return list, nil
}

// run runs a command. Its error contains the output.
func run(ctx context.Context, dir string, environment []string, name string, args ...string) error {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir, c.Env = dir, append(os.Environ(), environment...)
	if output, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("coverage: %s: %w\n%s", strings.Join(c.Args, " "), err, output)
	}
	return nil
}

// blocks counts the blocks of f that p executed.
func (p Profile) blocks(f *Function) (count int) {
	for b, n := range p {
		if n > 0 && f.contains(b) {
			count++
		}
	}
	return count
}

// describeScenarios describes the scenarios that execute f: their number, and the three that cover
// most of it.
func describeScenarios(f *Function, scenarios []Scenario) string {
	var used []Scenario
	for _, s := range scenarios {
		if s.Profile.blocks(f) > 0 {
			used = append(used, s)
		}
	}
	slices.SortStableFunc(used, func(a, b Scenario) int {
		return cmp.Compare(b.Profile.blocks(f), a.Profile.blocks(f))
	})
	var names []string
	for _, s := range used[:min(3, len(used))] {
		names = append(names, s.Name)
	}
	if len(used) > 3 {
		names = append(names, fmt.Sprintf("%d more", len(used)-3))
	}
	return strings.Join(names, ", ")
}

const mapHead = `# From the specification to the code

Delete the dot in a method's name, and it is an operator of spec/MultiPaxos.tla and a function of checker/model. The steps are the actions
that use the operator. The scenarios, in impl/paxos/testdata, are the three that execute most of the method.

`

// SpecMap returns a table of the specified methods, with the steps that use each and the scenarios
// that execute it. root is the directory of go.mod.
func SpecMap(root string, scenarios []Scenario) (string, error) {
	spec, err := readSpec(filepath.Join(root, "spec/MultiPaxos.tla"))
	if err != nil {
		return "", err
	}
	methods, err := readFunctions(filepath.Join(root, "impl/paxos"))
	if err != nil {
		return "", err
	}
	var b, absent strings.Builder
	b.WriteString(mapHead + markdown.Header("method", "steps", "scenarios"))
	steps := spec.Reaches()
	for _, f := range methods {
		name := f.Operator()
		if why := spec.Unmodelled[name]; why != "" {
			absent.WriteString(markdown.Row(f.Name, why))
		} else if f.Action {
			b.WriteString(markdown.Row(f.Name, strings.Join(steps[name], " "), describeScenarios(&f, scenarios)))
		}
	}
	return b.String() + "\nNot in the specification:\n\n" + markdown.Header("method", "why") + absent.String(), nil
}

// mirrors reports whether package model has a function, exported or not, for an operator.
func mirrors(name string, mirrored []Function) bool {
	return slices.ContainsFunc(mirrored, func(f Function) bool { return strings.EqualFold(f.Name, "Config."+name) })
}

// stepsOf lists the functions of package model that are actions.
func stepsOf(mirrored []Function) (names []string) {
	for _, f := range mirrored {
		name, ok := strings.CutPrefix(f.Name, "Config.")
		name = strings.ToUpper(name[:1]) + name[1:] // as in the specification
		if ok && f.File == "actions.go" && isStep(name) && name != "Receive" {
			names = append(names, name)
		}
	}
	return names
}

func isStep(name string) bool {
	return strings.HasPrefix(name, "Receive") || strings.HasPrefix(name, "Fire") || name == "Invoke" ||
		strings.HasSuffix(name, "Restart")
}
