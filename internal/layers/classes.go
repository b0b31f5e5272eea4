// Package layers puts each package of the module into a class, and tests which packages may import
// which. The rules are:
//
//	internal knows nothing of Paxos. impl stands on it, checker on impl, and fuzz on checker.
//	Only the program check imports upward.
//	The reference depends on no optional package, except those in the test's neededByReference.
package layers

import "path"

// A Class says who needs a package. make check and the tables of the READMEs follow the classes.
type Class string

const (
	// Reference is the protocol and its checks. make check always tests these packages.
	Reference Class = "the reference"
	// Tool is what runs, proves or shows the reference. A reader of the reference can skip it.
	Tool Class = "tools"
	// Optional is the server, and the checkers for other systems.
	Optional Class = "optional"
)

// classes is the one list of what belongs to the reference. A pattern is a package's directory, or
// ends in /... and then covers a subtree. The pattern that is nearest to a package decides.
var classes = map[string]Class{
	"spec":                        Reference,
	"impl/paxos/...":              Reference,
	"impl/bank":                   Reference,
	"impl/kv":                     Reference,
	"impl/sim/...":                Reference,
	"impl/workload/...":           Reference,
	"impl/internal/seats":         Reference,
	"impl/trace/...":              Reference,
	"checker/model/...":           Reference,
	"checker/refine/...":          Reference,
	"checker/predicate":           Reference,
	"checker/internal/projection": Reference,
	"checker/linear":              Reference,
	"checker/linear/linearize":    Reference,
	"checker/internal/sequential": Reference,
	"fuzz":                        Reference,
	"fuzz/episode/...":            Reference,
	"fuzz/runs/...":               Reference,
	"fuzz/shrink/...":             Reference,

	"internal/...":                Tool,
	"impl/scenario/...":           Tool,
	"impl/wire":                   Tool,
	"impl/disk":                   Tool,
	"impl/journal":                Tool,
	"impl/machinecheck/...":       Tool,
	"impl/internal/cmd/...":       Tool,
	"impl/internal/testutil/...":  Tool,
	"checker/cmd/...":             Tool,
	"checker/command/...":         Tool,
	"checker/explore/...":         Tool,
	"checker/space/...":           Tool,
	"checker/tlc/...":             Tool,
	"checker/tracetlc/...":        Tool,
	"checker/tracepage/...":       Tool,
	"checker/playground/...":      Tool,
	"checker/refine/journalmerge": Tool,
	"checker/linear/figure":       Tool,
	"checker/linear/internal/...": Tool,
	"checker/internal/...":        Tool,
	"fuzz/line":                   Tool,
	"fuzz/search/...":             Tool,
	"fuzz/triage/...":             Tool,
	"fuzz/savedrun/...":           Tool,
	"fuzz/zoo/...":                Tool,
	"fuzz/internal/...":           Tool,

	"impl/member/...":                   Optional,
	"impl/batch":                        Optional,
	"impl/transport/...":                Optional,
	"impl/httpapi/...":                  Optional,
	"impl/fence":                        Optional,
	"impl/named":                        Optional,
	"impl/storetest":                    Optional,
	"impl/command/...":                  Optional,
	"impl/cmd/...":                      Optional,
	"impl/internal/member/...":          Optional,
	"impl/internal/server/...":          Optional,
	"impl/internal/fullsim/...":         Optional,
	"impl/internal/loadtest":            Optional,
	"impl/internal/cmd/mutation/...":    Optional,
	"checker/nodes/...":                 Optional,
	"checker/linear/histories/...":      Optional,
	"checker/linear/examples/...":       Optional,
	"checker/linear/tallycheck":         Optional,
	"checker/linear/internal/datatypes": Optional,
	"checker/internal/historyformat":    Optional,
	"fuzz/servicetest/...":              Optional,
}

// ClassOf returns the class of the package in a directory such as "impl/paxos", or "" if the package
// has no class.
func ClassOf(dir string) Class { return classes[patternOf(dir)] }

// patternOf returns the pattern that decides the class of a package, or "".
func patternOf(dir string) string {
	if classes[dir] != "" {
		return dir
	}
	for ; dir != path.Dir(dir); dir = path.Dir(dir) {
		if classes[dir+"/..."] != "" {
			return dir + "/..."
		}
	}
	return ""
}
