package slotless

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// Some systems return a version for each write, and the versions of a key give the order of its
// writes. The model alone rejects a wrong order only when the lower version is applied, and by then
// a search has tried every subset of the open writes. This file lets the just-in-time search, and
// the inference for registers, follow the versions from the start.

const noVersion = -1

// recordedVersions returns the version of each operation, or noVersion. It returns nil unless some
// have one, and those are all of the same key.
func recordedVersions(initial semantics.State, operations []Operation) (versions []int64) {
	s, isStore := initial.(*datatypes.Store)
	if !isStore || s.Layout == datatypes.InTransactions {
		return nil
	}
	var key string
	for i := range operations {
		o := &operations[i]
		if !strings.Contains(o.Input, " returning "+string(datatypes.WriteVersion)) {
			continue
		}
		a := s.Layout.Accesses(o.Input)[0]
		hasOtherResponse := !o.Pending() && o.Output != strconv.FormatInt(a.Version, 10)
		if a.Returns != datatypes.WriteVersion || hasOtherResponse {
			continue
		}
		if versions == nil {
			versions, key = slices.Repeat([]int64{noVersion}, len(operations)), a.Key
		}
		if a.Key != key {
			return nil
		}
		versions[i] = a.Version
	}
	return versions
}

// nextVersion returns the lowest version among the open writes that have yet to take effect. No
// write with a higher one can precede it. c.done has the open operations that have taken effect.
func (f *justInTime) nextVersion(c configuration) int64 {
	next := int64(Never)
	if f.versions == nil {
		return next
	}
	for _, o := range f.open {
		if f.versions[o] != noVersion && !f.operations[o].Pending() && !c.done.has(f.bitOf[o]) {
			next = min(next, f.versions[o])
		}
	}
	return next
}

// followVersions delays each family, which is a write with the reads of its value, until those with
// lower versions are placed. If real time forbids that, or a version occurs twice, it returns the
// two families.
func followVersions(families []*family, versions []int64) (a, b *family) {
	var versioned []*family
	for _, f := range families {
		if versions != nil && f.write >= 0 && versions[f.write] != noVersion && f.firstReturn != Never {
			f.version = versions[f.write]
			versioned = append(versioned, f)
		}
	}
	if versioned == nil {
		return nil, nil
	}
	slices.SortStableFunc(versioned, func(a, b *family) int { return cmp.Compare(a.version, b.version) })

	latest := versioned[0] // the last to begin among the lower versions
	for i, f := range versioned[1:] {
		previous := versioned[i]
		switch {
		case f.version == previous.version:
			return previous, f
		case f.firstReturn < latest.lastCall:
			return latest, f
		case f.lastCall > latest.lastCall:
			latest = f
		}
		f.position = max(f.position, previous.position)
	}
	return nil, nil
}
