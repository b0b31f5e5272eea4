package peermsg

// Some exchanges need all members to see the same messages at the same slot. These travel through
// the replicated log, as control entries (batch.Mark). A control entry is a line of text that
// changes no state, and a member ignores one that it does not know.
const (
	// CompareEntry asks each member for a checksum of its state after the entry's slot.
	CompareEntry = "compare"
	// ReportFormat is the response: the slot, the member, the checksum, and the evidence from which
	// package divergence decides who is right. Stored logs may have reports that end after
	// the checksum.
	ReportFormat = "state %d N%d %x disk %x source %d since %d panic %d convicted %t took %d"

	// VersionsEntry asks each member which versions of the state machine its binary supports.
	VersionsEntry = "versions"
	// AnswerFormat is the response: the member, its highest version, and its first unapplied slot.
	AnswerFormat = "knows N%d %d slot %d"
)
