// Package fdlimit budgets the process's file descriptors. Each connection uses one, and a node must
// stop if it cannot open a file in its data directory.
package fdlimit

import "math"

// ForClients returns the limit of client connections: half of the descriptors.
func ForClients() int { return files() / 2 }

// ForStrangers returns the limit of unauthenticated connections: an eighth of the descriptors. The
// rest is for files and for other members.
func ForStrangers() int { return max(files()/8, 1) }

const unlimited = math.MaxInt32
