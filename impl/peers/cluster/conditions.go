package cluster

import (
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"
)

// Name is the name of the cluster in its certificates.
const Name = "peers"

// Conditions are how a measurement differs from one with this machine's disk, plain connections, and
// clients that never pause.
type Conditions struct {
	Fsync time.Duration `json:",omitempty"` // is added to each fsync
	Pause time.Duration `json:",omitempty"` // a client's mean pause before each request
	TLS   bool          `json:",omitempty"` // the nodes use mutual TLS among themselves
}

// TLSFiles are the paths of a node's PEM files.
type TLSFiles struct{ CA, Cert, Key string }

// TLSFilesOf returns a node's files in the directory Options.Shared.
func TLSFilesOf(shared string, id int) *TLSFiles {
	name := filepath.Join(shared, strconv.Itoa(id))
	return &TLSFiles{CA: filepath.Join(shared, "ca.pem"), Cert: name + ".pem", Key: name + ".key"}
}

// Commits counts the durable commits of this process's database. The system must increment it.
var Commits atomic.Int64
