package command

// A printed backup is a bank's balances as the [accounts] table of a configuration file. One line
// before the table lists the bank's serials. The highest serial alone would not do: if it came from
// a fast clock, the restored bank would have to refuse all deposits until that time.

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"multipaxos/impl/bank"
	"multipaxos/internal/text/textfile"
)

// checksumPrefix starts the comment that protects a printed [accounts] table. It is the first line,
// so that a truncated table keeps it.
const checksumPrefix = "# multipaxos accounts, sha256 "

func withChecksum(table string) string {
	return fmt.Sprintf("%s%x\n%s", checksumPrefix, sha256.Sum256([]byte(table)), table)
}

// printAccounts prints a bank's snapshot as a printed backup.
func printAccounts(out io.Writer, snapshot io.Reader) error {
	b := &bank.Bank{}
	if err := b.RestoreFrom(snapshot); err != nil {
		return err
	}
	var table strings.Builder
	if serials := b.Serials(); serials != "" {
		fmt.Fprintf(&table, "serial = '%s'\n", serials)
	}
	if err := toml.NewEncoder(&table).Encode(map[string]any{"accounts": b.Balances()}); err != nil {
		return err
	}
	_, err := io.WriteString(out, withChecksum(table.String()))
	return err
}

// serialLine matches the key serial, if only comments and blank lines precede it. Later it would be
// the name of an account.
var serialLine = regexp.MustCompile(`\A(?:\s|#.*\n)*(serial[ \t]*=[ \t]*['"](.*?)['"])`)

// readAccounts reads an [accounts] table, printed or written by hand, into a bank of that teller.
func readAccounts(r io.Reader, teller ed25519.PublicKey) (*bank.Bank, error) {
	text, err := io.ReadAll(textfile.NewReader(r))
	if err != nil {
		return nil, err
	}
	if rest, ok := bytes.CutPrefix(text, []byte(checksumPrefix)); ok {
		rest = bytes.ReplaceAll(rest, []byte("\r\n"), []byte("\n")) // The table was printed with LF.
		sum, table, _ := bytes.Cut(rest, []byte("\n"))
		if string(sum) != fmt.Sprintf("%x", sha256.Sum256(table)) {
			return nil, errors.New("checksum mismatch: the table is truncated or changed; " +
				"if you have edited it, delete its first line")
		}
	}
	var serial []byte
	if m := serialLine.FindSubmatchIndex(text); m != nil { // A configuration has no such key.
		serial, text = text[m[4]:m[5]], slices.Concat(text[:m[2]], text[m[3]:])
	}
	hasTable := bytes.Contains(text, []byte("[accounts]"))
	endsInNumber := len(bytes.TrimRight(text, "0123456789")) < len(text)
	c := &config{}
	switch err := c.decode(text); {
	case err != nil:
		return nil, fmt.Errorf("not a backup: %w", err)
	case len(c.Accounts) == 0 && !hasTable:
		return nil, errors.New("not a backup: it has no [accounts] table")
	case endsInNumber:
		return nil, errors.New("the last balance may be truncated: if it is complete, end the file with a newline")
	}
	if err := c.checkAccounts(); err != nil {
		return nil, err
	}
	b := c.initialBank(teller)
	switch {
	case serial == nil:
		return b, nil
	case bytes.HasPrefix(serial, []byte("#")):
		return b, b.RestoreSerials(string(serial))
	}
	return b, b.ExpireUpTo(string(serial)) // A table of 7d773e0b has only the highest serial.
}
