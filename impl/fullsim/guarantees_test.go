package fullsim

// checkedBy names the properties that check each guarantee in docs/library/guarantees.md. A key is
// the first cell of a row without its backquotes, or the promise that begins an item of a list. The
// oracle's properties.go defines the properties.
var checkedBy = map[string][]string{
	// Commands.
	"success":                                    {"Linearizable", "ExactlyOnce", "Chosen", "DiskFirst", "Durability"},
	"success of a repeated Execute":              {"ExactlyOnce", "Linearizable"},
	"success of Execute without a session":       {"UniqueIDs"},
	"an error that wraps ErrUnknown":             {"ExactlyOnce"},
	"any other error":                            {"NoEffect"},
	"ErrWithdrawn, with ErrUnknown":              {"Sessions", "Answers"},
	"ErrForgotten, with ErrUnknown":              {"Sessions", "Answers"},
	"ErrPanicked, with ErrUnknown":               {"Answers", "Rejects"},
	"ErrKeyReused":                               {"NoEffect", "Linearizable"},
	"ErrReservedSession, ErrTooLarge":            {"Rejects", "NoEffect"},
	"ErrBusy":                                    {"NoEffect", "Bounded"},
	"ErrDiffers, ErrRemoved, ErrClosed, ErrDisk": {"Divergence", "Answers", "Shutdown", "NoEffect"},
	"the context ends":                           {"Bounded", "Quiescence", "Rejects"},
	"no result yet":                              {"Progress", "Quiet"},

	// Reads and backups.
	"Read":                                   {"Linearizable", "Bounded"},
	"Barrier":                                {"Linearizable", "Bounded"},
	"ReadWithin":                             {"Staleness"},
	"Snapshot, Stream, Backup, StreamBackup": {"Backups"},
	"StreamLocalBackup":                      {"Backups"},
	"Start with Restore":                     {"Backups", "SameState", "Sessions", "Versions"},

	// Load.
	"A load that the cluster can bear is not harmed":                           {"NoHarm"},
	"Under overload, at least 80 % of the capacity goes to calls that succeed": {"Load"},
	"Service is normal again 2 s after the backlog is gone":                    {"Load"},
	"Every member gets some of its commands through":                           {"Load"},
	"A call without a deadline is served too":                                  {"Load"},
	"Load alone causes no election":                                            {"Load"},
	"A member that serves its calls stays ready":                               {"Load"},

	// Resources.
	"pending commands, and queries":                {"Bounded", "Refusals"},
	"cached responses":                             {"Bounded", "Quiescence"},
	"commands that wait for the state machine":     {"Memory"},
	"log kept for a peer that restores a snapshot": {"CatchUp"},
	"log while a snapshot is slow or fails":        {"Memory", "Files"},
}

// commentCheckedBy is like checkedBy, for the methods, functions and options of package member that
// state their guarantees in their comments.
var commentCheckedBy = map[string][]string{
	// Administration.
	"Bootstrap":          {"Identity"},
	"Remove":             {"Members", "Rejects", "Progress"},
	"Promote":            {"Members", "Progress"},
	"TransferLeadership": {"Leadership", "Rejects"},
	"HandOver":           {"Leadership", "Rejects"},
	"Priority":           {"Priority", "Quiet"},
	"WhileLeading":       {"Leadership", "Quiescence"},
	"Upgrade":            {"Versions", "SameState", "Ended"},
	"SalvageDisks":       {"Salvage", "Identity"},

	// Life cycle and status.
	"Start":  {"Durability", "Rejects", "Shutdown", "Stores", "ExactlyOnce", "SameState", "CatchUp", "Addresses"},
	"Close":  {"Shutdown", "Answers"},
	"Done":   {"Shutdown", "Ended", "Panic"},
	"Err":    {"Shutdown", "Ended", "Panic"},
	"Status": {"Status", "DiskFirst", "Leadership", "Divergence"},
	"Watch":  {"Status", "Quiescence"},
	"Window": {"CatchUp"},
}
