package fullsim

// checkedBy names the properties that check each row of the tables in docs/library/guarantees.md. A
// key is the row's first cell, without backquotes. README.md defines the properties.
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
	"SalvageDisks":                           {"Salvage", "Identity"},

	// Administration.
	"Bootstrap":                    {"Identity"},
	"Remove":                       {"Members", "Rejects", "Progress"},
	"Promote":                      {"Members", "Progress"},
	"TransferLeadership, HandOver": {"Leadership", "Rejects"},
	"Options.Priority":             {"Priority", "Quiet"},
	"WhileLeading":                 {"Leadership", "Quiescence"},
	"Upgrade":                      {"Versions", "SameState", "Ended"},

	// Load.
	"no harm":                     {"NoHarm"},
	"leader and routes":           {"Load"},
	"slots":                       {"Load"},
	"traffic":                     {"Load"},
	"goodput":                     {"Load"},
	"no starvation":               {"Load"},
	"a caller without a deadline": {"Load"},
	"recovery":                    {"Load"},
	"readiness":                   {"Load"},

	// Resources.
	"votes that are not applied":                {"Memory"},
	"decisions that are not applied":            {"Memory"},
	"log kept before a checkpoint":              {"CatchUp"},
	"log kept while a peer restores a snapshot": {"CatchUp"},
	"log while a snapshot is slow or fails":     {"Memory", "Files"},
	"pending commands, and queries":             {"Bounded", "Refusals"},
	"cached responses":                          {"Bounded", "Quiescence"},
	"the open transaction of a store":           {"Stores"},
	"a frame":                                   {"Frames"},

	// Life cycle and status.
	"Start":                  {"Durability", "Rejects", "Shutdown"},
	"Start with a Store":     {"Stores", "ExactlyOnce", "SameState", "CatchUp"},
	"Start at a new address": {"Addresses", "Progress"},
	"Close":                  {"Shutdown", "Answers"},
	"Done, Err":              {"Shutdown", "Ended", "Panic"},
	"Status":                 {"Status", "DiskFirst", "Leadership", "Divergence"},
	"Watch":                  {"Status", "Quiescence"},
}
