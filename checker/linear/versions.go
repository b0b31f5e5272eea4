package linear

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// The versions that writes return give their order. The model alone rejects a wrong order only when
// the lower version is applied, and by then a search has tried every subset of the open writes.

const noVersion = -1

// recordedVersions returns the version of each operation, or noVersion. It returns nil unless some
// have one, and those are all of the same key.
func recordedVersions(initial state, operations []Operation) (versions []int64) {
	s, isStore := initial.(*store)
	if !isStore || s.layout == inTransactions {
		return nil
	}
	var key string
	for i := range operations {
		o := &operations[i]
		if !strings.Contains(o.Input, " returning "+string(writeVersion)) {
			continue
		}
		a := s.layout.accesses(o.Input)[0]
		if a.returns != writeVersion || !o.Pending() && o.Output != strconv.FormatInt(a.version, 10) {
			continue
		}
		if versions == nil {
			versions, key = slices.Repeat([]int64{noVersion}, len(operations)), a.key
		}
		if a.key != key {
			return nil
		}
		versions[i] = a.version
	}
	return versions
}

// nextVersion returns the lowest version among the open writes that have yet to take effect. No
// write with a higher one can precede it.
func (f *frontier) nextVersion(c configuration) int64 {
	next := int64(Infinity)
	if f.versions == nil {
		return next
	}
	for _, o := range f.open {
		if f.versions[o] != noVersion && !f.operations[o].Pending() && !c.done.has(f.places[o]) {
			next = min(next, f.versions[o])
		}
	}
	return next
}

// followVersions delays each family until those with lower versions are placed. If real time
// forbids that, or a version occurs twice, it returns the two families.
func followVersions(families []*family, versions []int64) (a, b *family) {
	var versioned []*family
	for _, f := range families {
		if versions != nil && f.write >= 0 && versions[f.write] != noVersion && f.end != Infinity {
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
		case f.end < latest.begin:
			return latest, f
		case f.begin > latest.begin:
			latest = f
		}
		f.position = max(f.position, previous.position)
	}
	return nil, nil
}
