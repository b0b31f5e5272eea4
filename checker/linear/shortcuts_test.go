package linear

import (
	"cmp"
	"crypto/ed25519"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/impl/bank"
	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload/edgecase"
)

// The checker shortens its search with what builtin.go says about each command. If builtin.go does
// not know a write, the checker may drop that write, and then reject a correct history.
func TestShortcutsKnowEachWrite(t *testing.T) {
	b := bank.New(bank.TellerKey(1).Public().(ed25519.PublicKey))
	forEachWrite(t, b, b.Snapshot()+" alice=100 bob=5", func(command, _, account, _ string) {
		require.False(t, bankReadOnly(command), "bankReadOnly takes %q for a read", command)
		require.Contains(t, bankKeys(command), account, "bankKeys omits an account of %q", command)
	})
	forEachWrite(t, kv.New(), "kv 1", func(command, response, key, value string) {
		require.False(t, kvReadOnly(command), "kvReadOnly takes %q for a read", command)
		require.Contains(t, kvKeys(command), key, "kvKeys omits a key of %q", command)
		for _, response := range []string{response, ""} {
			accesses := kvValueAccesses(command, response, response != "")
			require.True(t, slices.ContainsFunc(accesses, func(x semantics.ValueAccess) bool {
				appends := x.Key == key && x.Kind == semantics.AppendAccess && strings.Contains(value, x.Value)
				return x == semantics.Update(key) || x == semantics.Write(key, value) || appends
			}), "kvValueAccesses does not say that %q writes %q when the response is %q", command, value, response)
		}
	})
}

// The checker drops an unanswered write whose value nobody saw, so builtin.go must also know which
// value each response reveals.
func TestShortcutsKnowEachRead(t *testing.T) {
	reads := 0
	forEachCommand(t, kv.New(), "kv 1", func(command, response string, before, _ map[string]string) {
		key, accesses := kvKeys(command)[0], kvValueAccesses(command, response, true)
		isRead := func(x semantics.ValueAccess) bool { return x.Kind == semantics.ReadAccess }
		claimsRead := slices.ContainsFunc(accesses, isRead)
		// A response that differs from that of an empty store depends on the key's value.
		if claimsRead || response != kv.New().Apply(command) {
			reads++
			value := cmp.Or(before[key], absent)
			updatesKey := func(x semantics.ValueAccess) bool { return x.Kind == semantics.UpdateAccess && x.Key == key }
			require.True(t, slices.Contains(accesses, semantics.Read(key, value)) ||
				slices.ContainsFunc(accesses, updatesKey),
				"kvValueAccesses does not say that %q saw %q when the response is %q", command, value, response)
		}
	})
	require.NotZero(t, reads)
}

// forEachWrite applies generated commands to the machine, and calls f for each entry that changes.
func forEachWrite(t *testing.T, m paxos.StateMachine, initial string, f func(command, response, key, value string)) {
	writes := 0
	forEachCommand(t, m, initial, func(command, response string, before, after map[string]string) {
		for key := range before {
			after[key] = cmp.Or(after[key], absent)
		}
		for key, value := range after {
			if value != before[key] {
				writes++
				f(command, response, key, value)
			}
		}
	})
	require.NotZero(t, writes)
}

// forEachCommand applies generated commands to the machine, and passes f the entries around each.
func forEachCommand(t *testing.T, m paxos.StateMachine, initial string,
	f func(command, response string, before, after map[string]string)) {
	entries := func() map[string]string {
		all := map[string]string{}
		for entry := range strings.FieldsSeq(m.Snapshot()) {
			if key, value, ok := strings.Cut(entry, "="); ok {
				all[key] = value
			}
		}
		return all
	}
	for seed := range uint64(20) {
		require.NoError(t, m.Restore(initial))
		commands, err := edgecase.New(seed, initial, 1)
		require.NoError(t, err)
		for range 100 {
			before, command := entries(), commands.Next()
			response := m.Apply(command)
			f(command, response, before, entries())
		}
	}
}
