package replay

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/explore"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
	"multipaxos/internal/system/ospath"
)

// This file prepares a TLC model for generating behaviors, which are then replayed against the
// protocol's code. It copies the specification to a temporary directory, and removes the checks
// from the configuration. It adds a module that records the action of each step.

// droppedKeywords begin the settings that the copy of a configuration leaves out. Properties are
// not needed to generate behaviors, and symmetry would rename the clients between two steps.
var droppedKeywords = []string{"SYMMETRY", "INVARIANT", "INVARIANTS", "PROPERTY", "PROPERTIES"}

// prepared is a temporary copy of a model.
type prepared struct {
	dir     string
	model   Model
	actions []string // the actions of its Next that can be replayed, in the specification's order
	run     tlc.Model
}

// prepare copies the modules of a model, and its configuration without the checks. It adds a
// variable that names the action of each step, which TLC's walk files omit.
func prepare(specDir string, e tlc.Entry) (*prepared, error) {
	path := filepath.Join(specDir, e.Cfg)
	c, m, err := readModel(specDir, e)
	if err != nil {
		return nil, err
	}
	p := &prepared{model: m, actions: explore.Supported(c.Next)}
	if p.dir, err = os.MkdirTemp("", "replay-"); err != nil {
		return nil, err
	}
	if err = p.copyModules(specDir); err == nil {
		err = p.configure(e, path, c)
	}
	if err != nil {
		p.remove()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

func (p *prepared) remove() { _ = os.RemoveAll(p.dir) }

// copyModules copies the modules of the specification.
func (p *prepared) copyModules(specDir string) error {
	files, err := ospath.Glob(specDir, "*.tla")
	for _, file := range files {
		text, readErr := os.ReadFile(file)
		err = cmp.Or(err, readErr, os.WriteFile(filepath.Join(p.dir, filepath.Base(file)), text, 0o600))
	}
	return err
}

// configure writes the configuration, and a module Walk that extends the model's.
func (p *prepared) configure(e tlc.Entry, path string, c *model.Config) error {
	settings, err := tlc.ReadConfig(path)
	if err != nil {
		return err
	}
	p.run = tlc.Model{Module: filepath.Join(p.dir, e.Module), Config: filepath.Join(p.dir, "Replay.cfg"),
		Workers: 1, HeapMB: max(e.HeapMB, 1024)}
	var cfg strings.Builder
	for _, s := range settings {
		isReplaced := s.Keyword == "INIT" || s.Keyword == "NEXT"
		if !isReplaced && !slices.Contains(droppedKeywords, s.Keyword) {
			fmt.Fprintln(&cfg, s.Keyword, s.Text)
		}
	}
	if c.EitherRestart && definesAlwaysResigns(p.run.Module) { // the code has only one kind of restart
		cfg.WriteString("CONSTANT " + alwaysResigns + "\n")
	}
	cfg.WriteString("INIT WalkInit\nNEXT WalkNext\n")
	p.run.Module = filepath.Join(p.dir, "Walk.tla")
	extends := strings.TrimSuffix(e.Module, ".tla")
	if err := os.WriteFile(p.run.Module, []byte(walkModule(extends, c.Start, p.actions)), 0o600); err != nil {
		return err
	}
	return os.WriteFile(p.run.Config, []byte(cfg.String()), 0o600)
}

// alwaysResigns is the setting that limits a model to the restart of the code. The specification
// also lets a restarted leader go on following itself (Config.EitherRestart), but the code resigns.
const alwaysResigns = "ResignChoices <- AlwaysResigns"

// definesAlwaysResigns is false for a user's copy of an earlier specification.
func definesAlwaysResigns(module string) bool {
	definitions := map[string]string{}
	return tlc.ReadDefinitions(module, definitions) == nil && definitions["AlwaysResigns"] != ""
}

// walkModule returns a module with the behaviors of Next, and the action's name beside each state.
// Only every eighth step may leave the state as it is. Otherwise most steps would deliver old
// messages.
func walkModule(extends, initial string, actions []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "---- MODULE Walk ----\nEXTENDS %s\nVARIABLE action\n", extends)
	fmt.Fprintf(&b, "WalkInit == %s /\\ action = \"Init\"\nWalkStep ==\n  \\E n \\in Nodes :\n", initial)
	for _, a := range actions {
		fmt.Fprintf(&b, "    \\/ %s(n) /\\ action' = %q\n", a, a)
	}
	return b.String() + "WalkNext == WalkStep /\\ (TLCGet(\"level\") % 8 = 0 \\/ vars' # vars)\n====\n"
}
