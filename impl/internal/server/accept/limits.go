package accept

import "math"

// This file budgets the process's file descriptors. Each connection uses one, and a node must stop
// if it cannot open a file in its data directory.

// MaxClients returns the limit of client connections: half of the descriptors.
func MaxClients() int { return descriptors() / 2 }

// MaxStrangers returns the limit of unauthenticated connections: an eighth of the descriptors. The
// rest is for files and for other members.
func MaxStrangers() int { return max(descriptors()/8, 1) }

const unlimited = math.MaxInt32
