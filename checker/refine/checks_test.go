package refine

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// TestMain fails if some check never rejected anything in the tests, since it may be unable to.
func TestMain(m *testing.M) {
	failed := map[string]bool{}
	for _, constructor := range []*func(string, string, any, any) *Verdict{&fails, &violates} {
		original := *constructor
		*constructor = func(conjunct, field string, expected, found any) *Verdict {
			_, file, line, _ := runtime.Caller(1)
			failed[fmt.Sprintf("%s:%d", filepath.Base(file), line)] = true
			return original(conjunct, field, expected, found)
		}
	}
	code := m.Run()
	value := func(name string) string { return flag.Lookup("test." + name).Value.String() }
	if code != 0 || !testenv.AtLeast(testenv.CI) || value("run")+value("list") != "" || skipsAnyTest(value("skip")) {
		os.Exit(code)
	}
	all, err := failsCalls()
	idle := slices.DeleteFunc(all, func(at string) bool { return failed[at] })
	if err != nil || len(all) == 0 || len(idle) > 0 {
		fmt.Println("no test made these checks fail:", idle, err)
		code = 1
	}
	os.Exit(code)
}

// skipsAnyTest reports whether a pattern of the flag -skip may omit a test of this package.
func skipsAnyTest(pattern string) bool {
	if pattern == "" {
		return false
	}
	topLevel, _, _ := strings.Cut(pattern, "/")
	listed, _ := exec.Command(os.Args[0], "-test.list", topLevel).Output()
	return len(listed) > 0
}

// failsCalls returns the positions of all calls to fails and violates.
func failsCalls() (list []string, err error) {
	files, err := filepath.Glob("[^.]*.go")
	if err != nil {
		return nil, err
	}
	set := token.NewFileSet()
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(set, file, nil, 0)
		if err != nil {
			return nil, err
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				if f, ok := call.Fun.(*ast.Ident); ok && (f.Name == "fails" || f.Name == "violates") {
					list = append(list, fmt.Sprintf("%s:%d", file, set.Position(call.Pos()).Line))
				}
			}
			return true
		})
	}
	return list, nil
}

func TestRejectsUnsortedSessions(t *testing.T) {
	h, events := recordTrace(t, 7, 40)
	i := slices.IndexFunc(events, func(e trace.Event) bool {
		return e.State.Replica != nil && len(e.State.Replica.Sessions) > 1
	})
	r := *events[i].State.Replica
	r.Sessions = slices.Clone(r.Sessions)
	slices.Reverse(r.Sessions)
	events[i].State.Replica = &r
	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	assert.Equal(t, Replica, verdict.Conjunct)
	assert.Equal(t, events[i].Seq, verdict.Seq)
}

func TestRejectsExecutionOfUndecidedSlot(t *testing.T) {
	v, n := validatorWithLeader(t)
	before := n.model
	n.model.Replica.Slot += 9
	failed := v.execute(n, &before, &trace.Event{})
	require.NotNil(t, failed)
	assert.Equal(t, "ExecutedAtOnce", failed.Conjunct)
}

func TestRejectsDamagedMachine(t *testing.T) {
	v, n := validatorWithLeader(t)
	same := v.newMachine()
	require.NoError(t, same.Restore(n.machine.Snapshot()))
	require.Nil(t, n.compareMachine(&paxos.Replica{Machine: same}))

	apply(same, "transfer alice bob 1")
	failed := n.compareMachine(&paxos.Replica{Machine: same})
	require.NotNil(t, failed)
	assert.Equal(t, "replica.machine", failed.Field)
}

func TestRejectsEachWrongFieldOfDisk(t *testing.T) {
	h, events := recordTrace(t, 7, 10)
	i := slices.IndexFunc(events, func(e trace.Event) bool { return len(e.Writes) > 0 })
	c := events[i].Writes[0].(paxos.Checkpointed)
	for field, wrong := range map[string]paxos.Write{
		"scouted": paxos.Scouted{BallotNum: paxos.Ballot{N: 1, Leader: 1}},
		"slot":    paxos.Checkpointed{Slot: c.Slot + 1, First: c.First, State: c.State},
		"first":   paxos.Checkpointed{Slot: c.Slot, First: c.First + 1, State: c.State},
	} {
		events[i].Writes = []paxos.Write{c, wrong}
		verdict := validate(t, h, events)
		require.NotNil(t, verdict, field)
		assert.Equal(t, field, verdict.Field)
	}
}
