package property

// CopiedToGo names the invariants that the Go specification has. Package model fills the list,
// because that package may export no new name.
var CopiedToGo []string
