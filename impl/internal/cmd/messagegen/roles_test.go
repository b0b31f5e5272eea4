package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// withRoleFields returns the text of a role's file, with more fields at the start of the role.
func withRoleFields(t *testing.T, role, fields string) map[string]string {
	source, head := read(t, roleFile(role)), "type "+role+" struct {\n"
	require.Contains(t, source, head)
	return map[string]string{roleFile(role): strings.Replace(source, head, head+fields+"\n", 1)}
}

func TestNewFieldOfARoleReachesEveryFile(t *testing.T) {
	for _, r := range releasedRoles {
		files, err := generate(edited(withRoleFields(t, r.name, "OldestSlot Slot `since:\"99\"`\nhidden string")))
		require.NoError(t, err)
		for name := range roleWriters {
			require.Contains(t, string(files[name]), "OldestSlot", "%s in %s", r.name, name)
			require.NotContains(t, string(files[name]), "hidden")
		}
		require.Equal(t, r.name != commander, strings.Contains(string(files[traceModule]), `"oldestSlot"`))

		// Stored traces lack the field, so it must be optional, and come after the others.
		require.Regexp(t, `if !c.header.Before\(99\) \{\s+(optional\(c, "oldest_slot"|changed\(c, "oldest_slot", false)`+
			`.*\s+\}\s+(c.close\(\)\s+)?\}`, string(files["impl/trace/roles_gen.go"]))
	}
}

func TestInvalidFieldsOfRoles(t *testing.T) {
	for _, c := range []struct{ role, field, want string }{
		{"Scout", "Name string", "Scout.Name has the type string, and not one of Slot, Ballot,"},
		{"Scout", "Members Voters", "unexport the field, or add its type"},
		{"Scout", "Running bool", "already has a field Running"},
		{"Scout", "Ballot", "the embedded Ballot needs a name"},
		{"Scout", "Oldest Slot `since:\"new\"`", "since must be a trace version"},
		{"Replica", "Checkpoint Slot", "already has a field Checkpoint"},
		{"Commander", "Votes Slots[Vote]", "Commander.Votes has the type Slots[Vote]"},
	} {
		_, err := generate(edited(withRoleFields(t, c.role, c.field)))
		require.ErrorContains(t, err, c.want)
		require.Regexp(t, `^`+roleFile(c.role)+`:\d+:\d+: `, err.Error())
	}

	file := roleFile("Scout")
	_, err := generate(edited(map[string]string{file: strings.ReplaceAll(read(t, file), "Promised", "Heard")}))
	require.ErrorContains(t, err, "Scout lacks the field Promised, which stored traces have")
}

// The generated code for each type must compile, and pass the tests that find fields by reflection.
func TestLongNewFieldsOfEveryType(t *testing.T) {
	testenv.Need(t, testenv.Release)
	texts := map[string]string{}
	for _, r := range releasedRoles {
		var fields []string
		for i, k := range roleKinds {
			if !k.isTable || r.name != commander {
				fields = append(fields, fmt.Sprintf("New%c %s", 'A'+i, k.goType))
			}
		}
		maps.Copy(texts, withRoleFields(t, r.name, strings.Join(fields, "\n")))
	}
	files, err := generate(edited(texts))
	require.NoError(t, err)
	for name, text := range texts {
		files[name] = []byte(text)
	}

	dir, replaced := t.TempDir(), map[string]string{}
	for name, text := range files {
		replaced[name] = filepath.Join(dir, fmt.Sprint(len(replaced)))
		require.NoError(t, os.WriteFile(replaced[name], text, 0o644))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o644))

	args := []string{"test", "-vet=off", "-overlay", filepath.Join(dir, "overlay.json"), "-run", "FieldOfARole|InARole"}
	for _, name := range slices.Sorted(maps.Keys(roleWriters)) {
		args = append(args, "./"+filepath.Dir(name))
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), "no tests to run")
}
