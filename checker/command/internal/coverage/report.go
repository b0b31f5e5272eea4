package coverage

import (
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
	"multipaxos/internal/text/markdown"
	"multipaxos/internal/text/textfile"
)

// files are the files of impl/paxos whose branches are measured. The others define data structures.
var files = []string{"acceptor.go", "replica.go", "leader.go", "scout.go", "commander.go", "bootstrap.go", "seed.go",
	"requester.go", "follow.go", "sessions.go", "catchup.go", "checkpoint.go", "membership.go", "read.go", "deliver.go",
	"timers.go", "node.go", "dispatch.go", "voters.go", "config.go", "refuse.go", "lifecycle.go", "trial.go", "gap.go",
	"election.go", "route.go"}

// Branch is a basic block of the role code, and how often each source reached it.
type Branch struct {
	Block
	Function string
	Code     string // Code is the block's first line.
	Counts   []int64
	Why      string // Why, if set, explains why no source can reach it.
}

// Reached reports whether a source other than the unit tests reached the branch.
func (b *Branch) Reached() bool {
	return slices.ContainsFunc(b.Counts[:len(b.Counts)-1], func(n int64) bool { return n > 0 })
}

// An Action is a step of the specification, with how often each source took it. The count is that
// of its most frequent handler.
type Action struct {
	Name   string
	Counts []int64
	Models []string // Models are the TLC models that take it.
}

// A Report is the coverage table.
type Report struct {
	Actions  []Action
	Branches []Branch
	Failures []string // Failures has one line for each gap.
}

//go:embed unreachable.txt
var unreachableText string

// parseUnreachable reads the list of branches that no source can reach. Each line has a function,
// the code and a reason.
func parseUnreachable(text string) (map[[2]string]string, error) {
	list := map[[2]string]string{}
	for i, line := range strings.Split(text, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Split(line, " | ")
		if len(fields) != 3 || list[[2]string{fields[0], fields[1]}] != "" || fields[2] == "" {
			return nil, fmt.Errorf("coverage: unreachable.txt:%d: entry %q is a duplicate, "+
				"or not \"function | code | reason\"",
				i+1, line)
		}
		list[[2]string{fields[0], fields[1]}] = fields[2]
	}
	return list, nil
}

// NewReport makes the table from the counts of the sources. root is the directory of go.mod.
func NewReport(root string, counted map[string]Profile) (*Report, error) {
	functions, err := readFunctions(filepath.Join(root, "impl/paxos"))
	if err != nil {
		return nil, err
	}
	listed, err := parseUnreachable(unreachableText)
	if err != nil {
		return nil, err
	}
	r := &Report{}
	for i := range functions {
		if slices.Contains(files, functions[i].File) {
			if err := r.addBranches(root, &functions[i], counted, listed); err != nil {
				return nil, err
			}
		}
	}
	for key := range listed {
		if !slices.ContainsFunc(r.Branches, func(b Branch) bool { return b.Function == key[0] && b.Code == key[1] }) {
			r.fail("unreachable.txt: %s | %s: the code has no such branch", key[0], key[1])
		}
	}
	if err := r.addActions(root, functions, counted); err != nil {
		return nil, err
	}
	slices.Sort(r.Failures)
	return r, nil
}

func (r *Report) fail(format string, args ...any) {
	r.Failures = append(r.Failures, fmt.Sprintf(format, args...))
}

// addBranches adds the branches of a function.
func (r *Report) addBranches(root string, f *Function, counted map[string]Profile, listed map[[2]string]string) error {
	text, err := os.ReadFile(filepath.Join(root, "impl/paxos", f.File))
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	blocks := blocksOf(f, counted[Sources[0]])
	for i, b := range blocks {
		if i > 0 && continues(lines, blocks[i-1], b) {
			continue
		}
		branch := Branch{Block: b, Function: f.Name, Code: firstLine(lines, b)}
		for _, source := range Sources {
			branch.Counts = append(branch.Counts, counted[source][b])
		}
		branch.Why = listed[[2]string{branch.Function, branch.Code}]
		switch place := fmt.Sprintf("%s:%d %s", b.File, b.Line, branch.Function); {
		case branch.Reached() && branch.Why != "":
			r.fail("%s: %s: reached, but listed as unreachable", place, branch.Code)
		case !branch.Reached() && branch.Why == "":
			r.fail("%s: %s: nothing reaches this branch", place, branch.Code)
		}
		r.Branches = append(r.Branches, branch)
	}
	return nil
}

// blocksOf lists the blocks of a function, in order.
func blocksOf(f *Function, p Profile) (list []Block) {
	for b := range p {
		if f.contains(b) && b.Statements > 0 {
			list = append(list, b)
		}
	}
	slices.SortFunc(list, func(a, b Block) int { return 1000*(a.Line-b.Line) + a.Column - b.Column })
	return list
}

// continues reports whether b is only the rest of the block before it. A blank line or a comment
// splits a block, whose first part then ends at the start of that line.
func continues(lines []string, before, b Block) bool {
	return before.EndColumn == 1 && before.EndLine < b.Line &&
		!slices.ContainsFunc(lines[before.EndLine-1:b.Line-1], isCode) && !isCode(lines[b.Line-1][:b.Column-1])
}

func isCode(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && !strings.HasPrefix(line, "//")
}

// firstLine returns the text from a block's first statement to the end of that line.
func firstLine(lines []string, b Block) string {
	return strings.TrimSpace(lines[b.Line-1][b.Column-1:])
}

// addActions adds the steps of the specification.
func (r *Report) addActions(root string, functions []Function, counted map[string]Profile) error {
	taken := map[string][]string{}
	for _, dir := range modelDirs {
		if err := modelsOf(filepath.Join(root, dir), taken); err != nil {
			return err
		}
	}
	for _, a := range model.Actions {
		action := Action{Name: a.Name, Counts: make([]int64, len(Sources)), Models: taken[a.Name]}
		for i := range functions {
			if f := &functions[i]; isEntry(a.Name, f) {
				for k, source := range Sources {
					action.Counts[k] = max(action.Counts[k], callCount(f, counted[source]))
				}
			}
		}
		if slices.Max(action.Counts[:len(Sources)-1]) == 0 {
			r.fail("%s: nothing takes this action", a.Name)
		}
		if len(action.Models) == 0 {
			r.fail("%s: TLC takes this action in no model", a.Name)
		}
		r.Actions = append(r.Actions, action)
	}
	return nil
}

// isEntry reports whether an action enters the role code through a function.
func isEntry(action string, f *Function) bool {
	kind, receives := strings.CutPrefix(action, "Receive")
	switch {
	case receives:
		return f.Action && strings.HasSuffix(f.Name, ".Handle"+kind)
	case strings.HasPrefix(action, "Fire"):
		return f.Operator() == strings.TrimPrefix(action, "Fire")
	case action == "Invoke" || action == "Cancel" || action == "Remove" || action == "Read" ||
		action == "AskAhead":
		return f.Name == "Node."+action
	case action == "ResumeRead":
		return f.Name == "Node.Read"
	}
	return f.Name == "NewNode" // The other actions are restarts.
}

// callCount returns how often a function was called.
func callCount(f *Function, p Profile) int64 {
	blocks := blocksOf(f, p)
	if len(blocks) == 0 {
		return 0
	}
	return p[blocks[0]]
}

// modelDirs are the directories with a models.json. check spec runs the models of the first, and a
// test of package stategraph those of the second.
var modelDirs = []string{"spec", "checker/internal/stategraph/testdata"}

// modelsOf adds the models that cover an action to the action's entry.
func modelsOf(dir string, taken map[string][]string) error {
	entries, err := tlc.ReadModels(filepath.Join(dir, tlc.ModelsFile))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !stategraph.Modelled(e) || e.Expect != tlc.ExpectPass {
			continue
		}
		actions := e.Cover
		if len(actions) == 0 {
			config, err := stategraph.ReadConfig(filepath.Join(dir, e.Module), filepath.Join(dir, e.Cfg))
			if err != nil {
				return err
			}
			actions = config.Next
		}
		for _, a := range actions {
			if !slices.Contains(taken[a], e.Name) {
				taken[a] = append(taken[a], e.Name)
			}
		}
	}
	return nil
}

// formatCount abbreviates a count, as in 12k.
func formatCount(n int64) string {
	switch {
	case n >= 10_000_000:
		return fmt.Sprintf("%dM", n/1_000_000)
	case n >= 10_000:
		return fmt.Sprintf("%dk", n/1000)
	case n == 0:
		return "·"
	}
	return fmt.Sprint(n)
}

// Print writes the table as Markdown.
func (r *Report) Print(w io.Writer) {
	var sources []markdown.Right
	for _, source := range Sources {
		sources = append(sources, markdown.Right(source))
	}
	fmt.Fprint(w, "## Actions\n\n", markdown.Header("action", sources, "models in which TLC takes it"))
	for _, a := range r.Actions {
		fmt.Fprint(w, markdown.Row(a.Name, cells(a.Counts), strings.Join(a.Models, " ")))
	}
	fmt.Fprintf(w, "\n## Branches\n")
	function := ""
	for _, b := range r.Branches {
		if b.Function != function {
			function = b.Function
			fmt.Fprint(w, "\n", markdown.Header(function, sources))
		}
		branch := fmt.Sprintf("[%d](../impl/paxos/%s#L%d) `%s`", b.Line, b.File, b.Line, b.Code)
		if b.Why != "" {
			branch += " — " + b.Why
		}
		fmt.Fprint(w, markdown.Row(branch, cells(b.Counts)))
	}
	fmt.Fprintln(w)
	r.PrintVerdict(w)
}

// PrintVerdict writes the summary and the failures.
func (r *Report) PrintVerdict(w io.Writer) {
	fmt.Fprintln(w, r.Summary())
	for _, f := range r.Failures {
		fmt.Fprintf(w, "FAILED: %s\n", f)
	}
}

func cells(counts []int64) (list []string) {
	for _, n := range counts {
		list = append(list, formatCount(n))
	}
	return list
}

// Summary says how many branches each source reached.
func (r *Report) Summary() string {
	listed := 0
	reached := make([]int, len(Sources))
	for _, b := range r.Branches {
		if b.Why != "" {
			listed++
		}
		for k, n := range b.Counts {
			if n > 0 {
				reached[k]++
			}
		}
	}
	var parts []string
	for k, source := range Sources {
		parts = append(parts, fmt.Sprintf("%s %d", source, reached[k]))
	}
	return fmt.Sprintf("Of %d branches, %d that no run can reach: %s.", len(r.Branches), listed,
		strings.Join(parts, ", "))
}

const reportHead = `# What reaches the branches of the role code

Generated by ` + "`%s`" + `. *Soak* is simulation with faults, *fuzz* the fuzz targets on their corpus, *explorer* the
exhaustive comparison with the specification in small models, *replay* random walks of TLC that the
role code replays. *Tests* are the unit tests of impl/paxos, which are shown but do not count as coverage. A dot means
zero. A branch is a basic block as the Go compiler counts it, identified by its line and its first statement.

The command fails when soak, fuzz, explorer and replay together never reach a branch that
[unreachable.txt](../checker/command/internal/coverage/unreachable.txt) does not list, when one that it lists was reached, and when none of
them takes an action of the specification or TLC takes it in no model.

`

// WriteFile writes the table with its explanation.
func (r *Report) WriteFile(path string, short bool) error {
	command := "check dev coverage --out .bin/coverage.md"
	if short {
		command = "check dev coverage --short --out .bin/coverage.md"
	}
	var b strings.Builder
	fmt.Fprintf(&b, reportHead, command)
	r.Print(&b)
	if err := textfile.Write(path, b.String()); err != nil {
		return fmt.Errorf("coverage: %w", err)
	}
	return nil
}
