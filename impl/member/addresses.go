package member

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// addressBook holds the latest known address of each node, and passes changes to the network.
//
// Invariants:
//   - An address is a hint. The network still tries the configured one, and checks who answers, so
//     a wrong or lost entry costs time but never safety.
//   - The file has the members whose address differs from Options.Members. Most clusters have none.
type addressBook struct {
	*nodeContext
	network    AddressNetwork // nil if the network has no addresses
	storage    *storage
	configured map[paxos.Address]string

	known   [paxos.MaxAddress + 1]string
	saved   string          // the lines of the file
	members paxos.Addresses // at the last save
	changed bool            // since the last save
	retryAt time.Time
}

// addressesFile has a line "N3 host:port" for each node, and then a line with their checksum.
const addressesFile = "addresses"

// loadAddresses returns the lines of the file, or "" if it is missing or damaged.
func (s *storage) loadAddresses() (string, error) {
	if names, err := s.files.List(); err != nil || !slices.Contains(names, addressesFile) {
		return "", err
	}

	data, err := s.files.Read(addressesFile)
	if err != nil {
		return "", err
	}

	text := string(data)
	lines := text[:max(0, len(text)-len(checksumLine("")))]
	if text != lines+checksumLine(lines) {
		s.log.Warn("ignoring a damaged file: the peers will report their addresses again", "file", addressesFile)
		return "", nil
	}
	return lines, nil
}

func checksumLine(lines string) string {
	return fmt.Sprintf("crc %08x\n", crc32.Checksum([]byte(lines), castagnoli))
}

// newAddressBook takes the result of loadAddresses.
func newAddressBook(ctx *nodeContext, network Network, s *storage, configured map[paxos.Address]string,
	saved string) *addressBook {
	b := &addressBook{nodeContext: ctx, storage: s, configured: configured, saved: saved}
	b.network, _ = network.(AddressNetwork)
	if b.network == nil {
		return b
	}

	for a, address := range configured {
		if a <= paxos.MaxAddress {
			b.known[a] = address
		}
	}

	for line := range strings.Lines(saved) {
		var a paxos.Address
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
func (b *addressBook) of(a paxos.Address) string { return b.known[a] }

// learn records a node's address, unless the network refuses it.
func (b *addressBook) learn(a paxos.Address, address string) {
	wellFormed := address != "" && !strings.ContainsAny(address, " \t\r\n")
	isNews := wellFormed && a != b.self && address != b.known[a]
	if !isNews || b.network == nil || !b.network.SetAddress(a, address) {
		return
	}
	b.log.Info("learned a peer's address", "peer", a.String(), "address", address, "before", b.known[a])
	b.known[a], b.changed = address, true
}

// save writes the file if it is out of date. After an error the member goes on, and tries again.
func (b *addressBook) save(members paxos.Addresses) {
	unchanged := !b.changed && members == b.members
	if unchanged || b.network == nil || b.now.Before(b.retryAt) {
		return
	}

	// A node that is catching up has yet to learn of some members, so it keeps what it had saved.
	var lines strings.Builder
	for i, address := range b.known {
		a := paxos.Address(i)
		wanted := members.Has(a) || strings.Contains(b.saved, a.String()+" ")
		if wanted && address != "" && address != b.configured[a] {
			fmt.Fprintln(&lines, a, address)
		}
	}

	if text := lines.String(); text != b.saved {
		if err := b.storage.replaceFile(addressesFile, text+checksumLine(text)); err != nil {
			b.log.Warn("cannot save the addresses of peers", "reason", err)
			b.retryAt = b.now.Add(b.scaled(greetingTimeout))
			return
		}
		b.saved = text
	}
	b.changed, b.members = false, members
}
