package disk

// This file has what is special about data directories that have, or once had, log format 4. Nodes
// built from commits up to c3de2df7 write that format until they have joined a cluster. A segment
// is one file of the log; see doc.go.
//
// Format 4 differs only in two encodings of package wire: VotedBefore4 and DurableBefore4, which
// hold no decisions. Each start writes a new segment in the current format, and that is the whole
// migration. The new segment may refer to the votes in older ones, which are read as before. A
// segment's first record ends with flags. The one with the value 2 once asked for a return to
// format 4, and is now ignored.

// oldestVersion is the oldest format that Open reads. No release has written an older one.
const oldestVersion = 4

// guardName is a file that those old nodes keep for a while after they have become voters. The file
// is named like the highest possible segment, but holds no data, and is removed like any stale
// file.
const guardName = "log-18446744073709551615"
