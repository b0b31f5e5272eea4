// Package pairs encodes the snapshot of a key-value store: each key and each value follows its
// length. Copy this file along with an example that uses it.
package pairs

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"

	"multipaxos/impl/member"
)

// Write adds a pair to a snapshot.
func Write(out *bufio.Writer, key, value []byte) error {
	return cmp.Or(writeField(out, key), writeField(out, value))
}

// ForEach passes the pairs of a snapshot to put, which may keep them. It stops at the first error.
func ForEach(snapshot io.Reader, put func(key, value []byte) error) error {
	in := bufio.NewReaderSize(snapshot, 64<<10)
	for {
		if _, err := in.Peek(1); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		key, err := readField(in)
		if err != nil {
			return err
		}
		value, err := readField(in)
		if err != nil {
			return err
		}
		if err := put(key, value); err != nil {
			return err
		}
	}
}

// writeField writes a length and as many bytes.
func writeField(out *bufio.Writer, field []byte) error {
	length := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(field)))
	_, _ = out.Write(length) // The next write repeats an error.
	_, err := out.Write(field)
	return err
}

func readField(in *bufio.Reader) ([]byte, error) {
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, fmt.Errorf("reading the snapshot: %w", err)
	}
	if size > member.MaxCommand {
		return nil, fmt.Errorf("the snapshot has a field of %d bytes, which no command can have written", size)
	}
	field := make([]byte, size)
	if _, err := io.ReadFull(in, field); err != nil {
		return nil, fmt.Errorf("reading the snapshot: %w", err)
	}
	return field, nil
}
