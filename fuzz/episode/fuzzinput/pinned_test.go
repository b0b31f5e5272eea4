package fuzzinput

import (
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/internal/testutil/testenv"
)

// pinnedInputs returns a few inputs of FuzzSchedule for each tag and each variant.
func pinnedInputs() map[string][][]byte {
	inputs := map[string][][]byte{}
	for i, k := range kinds {
		for n := range 3 {
			rest := faultyroles.RandomBytes(uint64(10*i+n), 4+20*n)
			inputs[k.tag] = append(inputs[k.tag], append([]byte(k.tag), rest...))
		}
	}
	for variant := range variants {
		name := movesPrefix + string(variant)
		for _, cluster := range []string{"3%c00", "1%c01", "5%c7a", "4%czz"} {
			input := fmt.Appendf(nil, movesPrefix+cluster+" b 1c 2d , 2e . 3w 1k ~ 2q 2p 1b h .", variant)
			inputs[name] = append(inputs[name], input)
		}
	}
	inputs["no walk"] = [][]byte{[]byte("MOVES3b00 b 1p 1c m 2e . 2c $"), []byte("MOVES5k7a b 1c m 2q $")}
	return inputs
}

// addRuns adds the runs of an input to a digest: their acts, their histories and their counters.
func addRuns(t *testing.T, digest uint32, target string, input []byte) uint32 {
	sum := crc32.NewIEEE()
	fmt.Fprintln(sum, digest)
	list, err := DecodeFor(target, input)
	require.NoError(t, err)
	for _, r := range list {
		o, err := r.Do(nil)
		require.NoError(t, err)
		require.Empty(t, o.Failure(), "%q", input)
		require.NoError(t, linear.Write(sum, o.History))
		fmt.Fprintln(sum, o.Steps, o.Virtual, o.Sent, o.Syncs, o.Probes.Steps)
		if !o.IsRandom() {
			fmt.Fprintln(sum, o.Run)
		}
	}
	return sum.Sum32()
}

// Users store inputs, and one changed random draw changes the whole run of a seed. Only a change of
// the protocol may change these digests. To generate other runs, add a tag or a variant.
func TestInputsKeepTheirRuns(t *testing.T) {
	testenv.Compatibility(t)
	digests := map[string]uint32{}
	for name, inputs := range pinnedInputs() {
		for _, input := range inputs {
			digests[name] = addRuns(t, digests[name], "FuzzSchedule", input)
		}
	}
	for target := range runs.Palettes {
		digests[target] = addRuns(t, 0, target, faultyroles.RandomBytes(1, 300))
	}
	assert.Equal(t, pinnedDigests, digests, "the digests are now %#v", digests)
}

var pinnedDigests = map[string]uint32{
	"BATCH": 0xdc139064, "ENDLESS": 0x73d02b8d, "LEARNERS": 0xe6fbce60, "LIMITS": 0x5ddbc9d4, "PLAN": 0x4a78f9e7,
	"PROBES": 0xdcf92908, "RANDOM": 0x98fe273c, "SOAK": 0xbd2a2d9a, "SPLIT": 0x4e1c42dd, "WALK": 0xc0f094ba,

	"MOVESb": 0x6afadf56, "MOVESe": 0xbf44ab2e, "MOVESk": 0xf8d5e719, "MOVESl": 0xbb620949, "MOVESp": 0x894488ae,
	"no walk": 0x3a58275c,

	"FuzzFive": 0x895b38a4, "FuzzJoin": 0x74464e74, "FuzzKV": 0x6763526f, "FuzzRestart": 0x44f9313,
	"FuzzSchedule": 0x2d4a856c, "FuzzThirty": 0x9f50cd86,
}
