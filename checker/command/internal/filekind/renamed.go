package filekind

import (
	"fmt"
	"io"
	"os"
	"slices"

	"multipaxos/internal/system/listing"
)

// usualNames are the names under which a check reads the files of a run.
var usualNames = map[Kind]string{
	Trace: "trace.ndjson", ChangedTrace: "trace.ndjson", History: "history.ndjson", Verdict: "verdict.json",
}

// RequireUsualNames fails if a directory lacks one of the files of a run, but has that file under
// another name, such as "trace (1).ndjson". A check would otherwise pass on the files that remain.
func (in Input) RequireUsualNames() error {
	top, err := listing.List(in.Path)
	if err != nil {
		return err
	}
	if packed := top.PackedLike("trace.ndjson"); len(packed) > 0 && !slices.Contains(top.Files, "trace.ndjson") {
		return listing.UnreadError(packed[0])
	}
	return listing.Walk(in.Path, func(d *listing.Dir) error {
		for _, name := range d.Files {
			kind := kindOfStart(d.Join(name))
			usual := usualNames[kind]
			isMissing := usual != "" && !slices.Contains(top.Files, usual)
			matters := d.Path == top.Path
			if kind == History { // A directory of histories has its own rules for their names.
				matters = (in.Kind == Run || in.Kind == Journals) && name != "recorded-history.ndjson"
			}
			if isMissing && matters {
				return fmt.Errorf("%s is %s that is not checked: move it to %s, or away if it is no part of the run",
					d.Join(name), kind, top.Join(usual))
			}
		}
		if in.Kind != Journals { // Only the files of a real cluster are collected in subdirectories.
			d.Dirs = nil
		}
		return nil
	})
}

// kindOfStart identifies a file that names its format. An unreadable file may be a node's key, and
// is Unknown.
func kindOfStart(path string) Kind {
	file, err := os.Open(path)
	if err != nil {
		return Unknown
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 1<<10))
	return Content(start)
}
