package proof

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/internal/mutant"
)

const specDir = "../../spec"

// A refinementModel is a configuration of spec/proof/Refinement.tla.
type refinementModel struct {
	name      string
	constants string // constants overrides defaultConstants.
	takes     string // takes is an action of the core that must occur.
	walks     int    // walks is the number of random walks; 0 means exhaustive search.
}

const defaultConstants = `ProtocolInit<-ProposedInit ProtocolNext<-Next Nodes={1,2} Commands<-MCCommands Clients={1}
	MaxSeq=1 Callers={} Candidates={1} Follow=FALSE Heartbeats=FALSE CheckpointEvery=1 Window=1 MaxCrashes=0 MaxDisks=1
	Founder=0 FirstMembers={1,2} Removable={} Alpha=64 Reads={} MaxSessions=10000 DisksReturn=FALSE AnyPeer=FALSE
	BatchSizes={64} MaxSlot=1 ProposedSlots={1} MaxBallot<-B10 None=None`

const (
	oneNode    = "Nodes={1} FirstMembers={1} Callers={1} "
	threeNodes = "ProtocolInit<-MembersInit Nodes={1,2,3} FirstMembers={1,2,3} Candidates={1,2} " +
		"MaxBallot<-WalkBallots MaxDisks=2 DisksReturn=TRUE "
	joining = "ProtocolInit<-MembersInit ProtocolNext<-MembersNext FirstMembers={1} ProposedSlots={} MaxBallot<-B20 "
)

var (
	quickModels = []refinementModel{
		{"crash", "MaxCrashes=1", "CrashRestart", 0},
		{"read", oneNode + "ProtocolNext<-ReadNext Reads={1}", "ReplicaAnswerRead", 0},
		{"join", joining + "Alpha=1", "ReplicaHandleWelcome", 0},
	}
	longModels = []refinementModel{
		{"two-leaders", "ProtocolNext<-LearnNext Candidates={1,2} MaxBallot<-B11", "LeaderResign", 8},
		{"bootstrap", "ProtocolInit<-Init ProtocolNext<-FoundNext Founder=1 Callers={1}", "ReplicaExecute", 0},
		{"pipeline", oneNode + "ProtocolNext<-MembersNext ProposedSlots={1,2} Alpha=1 MaxSlot=2", "ReplicaExecute", 0},
		{"sessions", oneNode + "ProtocolInit<-Init ProtocolNext<-SessionNext Clients={1,2,3} MaxSessions=1 MaxSlot=4",
			"ReplicaExecute", 5},
		{"disks", threeNodes + "ProtocolNext<-DiskWalk ProposedSlots={3} Alpha=1 MaxSlot=5 MaxCrashes=2",
			"LeaderScout on a new disk", 2},
	}
)

var assignment = regexp.MustCompile(`^\w+`)

// check runs TLC on the model with the specification in a directory, and returns the actions of the
// core that it took.
func (m refinementModel) check(t *testing.T, spec string) (r tlc.Result, actions []string) {
	config, assigned := "INIT RefinementInit\nNEXT RefinementNext\nCONSTANTS\n", map[string]bool{}
	for _, a := range strings.Fields(m.constants + " " + defaultConstants) {
		if name := assignment.FindString(a); !assigned[name] {
			assigned[name] = true
			config += strings.Replace(strings.Replace(a, "<-", " <- ", 1), "=", " = ", 1) + "\n"
		}
	}
	path := filepath.Join(t.TempDir(), "Refinement.cfg")
	require.NoError(t, os.WriteFile(path, []byte(config+"INVARIANTS CoreFollows Linked CoreIsSafe PrintActions\n"), 0o644))
	library, err := filepath.Abs(spec)
	require.NoError(t, err)
	model := tlc.Model{Module: filepath.Join(specDir, "proof", "Refinement.tla"), Config: path, Workers: 1, Short: true,
		Defines: []string{"TLA-Library=" + library},
		Output: func(line string) {
			if action, err := strconv.Unquote(strings.TrimSpace(line)); err == nil {
				actions = append(actions, action)
			}
		}}
	if m.walks > 0 {
		model.Simulate = &tlc.Simulation{Traces: m.walks, Depth: 300, Seed: 1}
	}
	r, err = tlc.Run(t.Context(), model)
	require.NoError(t, err)
	t.Logf("%s: %d distinct states, %v of CPU, actions %v", m.name, r.Distinct, r.CPU, actions)
	return r, actions
}

func checkRefinement(t *testing.T, models []refinementModel) (actions []string) {
	for _, m := range models {
		t.Run(m.name, func(t *testing.T) {
			r, taken := m.check(t, specDir)
			require.Equal(t, tlc.Passed, r.Verdict, "%s", tlc.FormatTrace(r))
			require.Contains(t, taken, m.takes)
			actions = append(actions, taken...)
		})
	}
	return actions
}

func TestMultiPaxosRefinesCore(t *testing.T) {
	taken := checkRefinement(t, quickModels)
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	for _, a := range s.Actions {
		require.Contains(t, taken, a.Name, "no model takes this action of the core")
	}
}

func TestLongMultiPaxosRefinesCore(t *testing.T) { checkRefinement(t, longModels) }

// TestMutantsDoNotRefineCore applies to the specification those unsafe changes of package core that
// name a model.
func TestMutantsDoNotRefineCore(t *testing.T) {
	mutants, err := mutant.Load(os.DirFS("../.."), "internal/core/testdata/mutants")
	require.NoError(t, err)
	models := slices.Concat(quickModels, longModels)
	for _, m := range slices.DeleteFunc(mutants, func(m mutant.Mutant) bool { return m.Header["model"] == "" }) {
		t.Run(m.ID, func(t *testing.T) {
			edited, err := m.Apply("../..")
			require.NoError(t, err)
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(specDir)))
			for file, text := range edited {
				if module, ok := strings.CutPrefix(file, "spec/"); ok {
					require.NoError(t, os.WriteFile(filepath.Join(dir, module), []byte(text), 0o644))
				}
			}
			i := slices.IndexFunc(models, func(model refinementModel) bool { return model.name == m.Header["model"] })
			require.NotEqual(t, -1, i, "unknown model")
			r, _ := models[i].check(t, dir)
			require.Equal(t, "CoreFollows", r.Property)
		})
	}
}
