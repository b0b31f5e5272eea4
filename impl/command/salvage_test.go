package command

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
)

// TestSalvageAfterLosingMajority loses two data directories of three, and bootstraps a new cluster
// from the third.
func TestSalvageAfterLosingMajority(t *testing.T) {
	path := localCluster(t)
	var stops []func()
	for i, name := range []string{"N1", "N2", "N3"} {
		stops = append(stops, startNode(t, path, name, i == 0))
	}
	awaitVotes(t, path)
	code, _, stderr := cluster(t, "transfer", "--config", path, "--timeout", "60s", "alice", "bob", "5")
	require.Equal(t, 0, code, stderr)
	awaitVotes(t, path) // after this, N3 has executed it, too
	for _, stop := range stops {
		stop()
	}
	config, err := readConfig(path)
	require.NoError(t, err)
	o, err := config.member("N3")
	require.NoError(t, err)
	for _, name := range []string{"N1", "N2"} {
		require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(o.Dir), name)))
	}

	backup := filepath.Join(t.TempDir(), "bank.backup")
	code, stdout, stderr := cluster(t, "salvage", "--to", backup, "--perhaps", o.Dir)
	require.Equal(t, 0, code, stderr)
	t.Log(stdout)
	assert.Contains(t, stdout, "N3 knew the decisions up to slot ")
	assert.Contains(t, stdout, "certain  the state after slot ")
	assert.Contains(t, stdout, "lost     any later decisions that only [N1 N2] recorded\n")

	saved, err := os.ReadFile(backup)
	require.NoError(t, err)
	_, stdout, _ = cluster(t, "salvage", "--to", "-", "--perhaps", o.Dir)
	assert.Equal(t, string(saved), stdout)

	next := loneNode(t, "")
	startRestored(t, next, backup)
	code, stdout, stderr = cluster(t, "balance", "--config", next, "--timeout", "60s", "bob")
	require.Equal(t, 0, code, stderr)
	assert.Equal(t, "bob 105\n", stdout)

	for want, args := range map[string][]string{
		`not "kv", name it with --machine`:        {"salvage", "--machine", "kv", o.Dir},
		"salvage: expected DIR…, got 0 arguments": {"salvage"},
		"salvage: --perhaps requires --to":        {"salvage", "--perhaps", o.Dir},
		"no write-ahead log":                      {"salvage", t.TempDir()},
	} {
		code, _, stderr := cluster(t, args...)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, want)
	}
}

// loneVotes returns the data directory of one of three nodes of a key-value store, which has voted
// for commands from slot 1 on, and knows no decision. "" is a slot without a command, and "gap" a
// slot without a vote. "upgrade" starts an unknown version, and the node knows that it is decided.
func loneVotes(t *testing.T, commands ...string) (dir string) {
	dir = t.TempDir()
	log, err := disk.Create(disk.Dir(dir), disk.Identity{Cluster: "test", Config: 1, Address: 1, Disk: 11})
	require.NoError(t, err)
	writes := []paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: paxos.State{
		Machine: batch.New(kv.New()).Snapshot(),
		Voters:  paxos.Voters{{Address: 1, Disk: 11}, {Address: 2, Disk: 12}, {Address: 3, Disk: 13}},
	}}}
	decided := paxos.Slot(1)
	for i, command := range commands {
		vote, seq := paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}}, uint64(i+1)
		if command != "" {
			input := batch.Encode([]batch.Command{{}, {Session: 1, Seq: seq, Low: 1, Input: command}})
			vote.Proposal = paxos.Proposal{Caller: 1, ClientID: 7, Seq: seq, Input: input}
		}
		if command == "upgrade" {
			vote.Proposal.Input = batch.Encode([]batch.Command{batch.Upgrade(2)})
		}
		if command != "gap" {
			writes = append(writes, paxos.Voted{Slot: paxos.Slot(seq), Vote: vote, Decided: decided})
		}
		if command == "upgrade" {
			decided = paxos.Slot(seq + 1)
		}
	}
	for _, w := range writes {
		log.Append([]paxos.Write{w})
		require.NoError(t, log.Sync())
	}
	require.NoError(t, log.Close())
	return dir
}

func TestSalvageNeitherDropsNorInventsAWriteSilently(t *testing.T) {
	one, gap := []string{"put a 1"}, []string{"put a 1", "gap", "put b 2", "put c 3"}
	late := append(make([]string, maxSlotsShown+2), "put a 1")
	for _, test := range []struct {
		votes   []string
		flag    string
		state   string // empty if no backup may be written
		printed string
	}{
		{one, "", "", `voted: "put a 1"`},
		{one, "--perhaps", "kv 1 a=1", `voted: "put a 1"\nlost .*\nwrote`},
		{one, "--perhaps=false", "kv 1", `omitted  1 command is perhaps decided from slot 1 on, .* the backup\n`},
		{[]string{""}, "", "kv 1", `nothing that changes the state\nlost .*\nwrote`},
		{late, "", "", `slot 23, .* "put a 1"\n +and 2 more slots without commands`},
		{gap, "--perhaps", "kv 1 a=1", `omitted  2 commands are perhaps decided from slot 2 on, .*: a slot is missing`},
	} {
		t.Run(fmt.Sprint(len(test.votes), test.flag), func(t *testing.T) {
			dir, backup := loneVotes(t, test.votes...), filepath.Join(t.TempDir(), "backup")
			code, _, stderr := cluster(t, "salvage", "--machine", "kv", dir)
			require.Zero(t, code, "a report needs no choice: %s", stderr)

			args := append(strings.Fields("salvage --machine kv "+test.flag), "--to", backup, dir)
			code, stdout, stderr := cluster(t, args...)
			assert.Regexp(t, test.printed, stdout)
			if test.state == "" {
				assert.Equal(t, 2, code)
				assert.Regexp(t, `pass --perhaps to .* or --perhaps=false to `, stderr)
				assert.NoFileExists(t, backup)
				return
			}
			require.Zero(t, code, stderr)
			unpacked, err := gzip.NewReader(strings.NewReader(readFile(t, backup)))
			require.NoError(t, err)
			text, err := io.ReadAll(unpacked)
			require.NoError(t, err)
			assert.Contains(t, string(text), "\n"+test.state+"\n")
		})
	}
}

func TestSalvageBeforeAnUpgradeLeavesNoChoice(t *testing.T) {
	dir, backup := loneVotes(t, "upgrade", "put a 1"), filepath.Join(t.TempDir(), "backup")
	code, stdout, stderr := cluster(t, "salvage", "--machine", "kv", "--before-upgrade", "--to", backup, dir)
	require.Zero(t, code, stderr)
	assert.Contains(t, stdout, "omitted  1 command is perhaps decided")
	assert.FileExists(t, backup)
}
