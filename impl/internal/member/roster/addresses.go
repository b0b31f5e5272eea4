package roster

import (
	"fmt"
	"hash/crc32"
	"log/slog"
	"strings"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/datadir"
	"multipaxos/impl/paxos"
)

// addressBook holds the latest known address of each node, and passes changes to the network. Nodes
// tell each other their addresses, so a node may move without a change to the others' options. A
// file in the data directory keeps the learned addresses across a restart.
//
// Invariants:
//   - An address is a hint. The network still tries the configured one, and checks who answers, so
//     a wrong or lost entry costs time but never safety.
//   - The file has the members whose address differs from Options.Members. Most clusters have none.
type addressBook struct {
	env        *base.Env
	network    AddressNetwork // nil if the network has no addresses
	writeFile  func(name, text string) error
	configured map[paxos.NodeID]string

	known   [paxos.MaxAddress + 1]string
	saved   string          // the lines of the file
	members paxos.Addresses // the members at the last save
	changed bool            // known has changed since the last save
	retryAt time.Time       // set while the last write has failed
}

// AddressNetwork is member.AddressNetwork.
type AddressNetwork interface {
	Address() string
	SetAddress(peer paxos.NodeID, address string) bool
}

// addressesFile has a line "N3 host:port" for each node, and then a line with their checksum.
const addressesFile = "addresses"

// LoadAddresses returns the addresses that are saved in a data directory, for Config.Saved. It
// ignores a damaged file.
func LoadAddresses(files disk.Files, log *slog.Logger) (string, error) {
	text, exists, err := datadir.ReadFile(files, addressesFile)
	if err != nil || !exists {
		return "", err
	}

	lines := text[:max(0, len(text)-len(checksumLine("")))]
	if text != lines+checksumLine(lines) {
		log.Warn("ignoring a damaged file: the peers will report their addresses again", "file", addressesFile)
		return "", nil
	}
	return lines, nil
}

func checksumLine(lines string) string {
	return fmt.Sprintf("crc %08x\n", crc32.Checksum([]byte(lines), base.Castagnoli))
}

func newAddressBook(env *base.Env, c *Config) *addressBook {
	b := &addressBook{env: env, network: c.Network, writeFile: c.WriteFile, configured: c.Addresses, saved: c.Saved}
	if b.network == nil {
		return b
	}

	for a, address := range b.configured {
		if a <= paxos.MaxAddress {
			b.known[a] = address
		}
	}

	for line := range strings.Lines(b.saved) {
		var a paxos.NodeID
		var address string
		if _, err := fmt.Sscanf(line, "N%d %s", &a, &address); err == nil && a <= paxos.MaxAddress {
			b.learn(a, address)
		}
	}
	return b
}

func (b *addressBook) own() string {
	if b.network == nil {
		return ""
	}
	return b.network.Address()
}

// of returns the address of a node, or "".
func (b *addressBook) of(a paxos.NodeID) string { return b.known[a] }

// learn records a node's address, unless the network refuses it.
func (b *addressBook) learn(a paxos.NodeID, address string) {
	wellFormed := address != "" && !strings.ContainsAny(address, " \t\r\n")
	isNews := wellFormed && a != b.env.Self && address != b.known[a]
	if !isNews || b.network == nil || !b.network.SetAddress(a, address) {
		return
	}
	b.env.Log.Info("learned a peer's address", "peer", a.String(), "address", address, "before", b.known[a])
	b.known[a], b.changed = address, true
}

// save writes the file if it is out of date. After an error the member goes on, and tries again.
func (b *addressBook) save(members paxos.Addresses) {
	mayDiffer := !b.retryAt.IsZero() // a write can fail after it has replaced the file
	unchanged := !b.changed && members == b.members && !mayDiffer
	if unchanged || b.network == nil || b.env.Now.Before(b.retryAt) {
		return
	}

	// A node that is catching up has yet to learn of some members, so it keeps what it had saved.
	var lines strings.Builder
	for i, address := range b.known {
		a := paxos.NodeID(i)
		wanted := members.Has(a) || strings.Contains(b.saved, a.String()+" ")
		if wanted && address != "" && address != b.configured[a] {
			fmt.Fprintln(&lines, a, address)
		}
	}

	if text := lines.String(); text != b.saved || mayDiffer {
		if err := b.writeFile(addressesFile, text+checksumLine(text)); err != nil {
			b.env.Log.Warn("cannot save the addresses of peers", "reason", err)
			b.retryAt = b.env.Now.Add(b.env.Scaled(greetingTimeout))
			return
		}
		b.saved, b.retryAt = text, time.Time{}
	}
	b.changed, b.members = false, members
}
