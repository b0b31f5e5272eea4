package main

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"modernc.org/sqlite"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
)

// A store keeps the bank in SQLite. It has the same commands, outputs and snapshots as bank.Bank.
// The member never calls two of its methods at once, so it needs no lock.
type store struct {
	*database
	teller []byte // as in the table meta; no command changes it
}

// The table serials lists the paid deposits. The one row of header has the snapshot's format, and
// the highest expired serial.
const schema = `
	CREATE TABLE IF NOT EXISTS accounts (
		name    TEXT PRIMARY KEY,
		balance INTEGER NOT NULL CHECK (balance >= 0)
	) WITHOUT ROWID;
	CREATE TABLE IF NOT EXISTS serials (serial TEXT PRIMARY KEY) WITHOUT ROWID;
	CREATE TABLE IF NOT EXISTS header (id INTEGER PRIMARY KEY, format INTEGER NOT NULL, expired TEXT NOT NULL);
	INSERT OR IGNORE INTO header VALUES (1, 1, '');
	INSERT OR IGNORE INTO meta VALUES ('teller', zeroblob(32));`

func openStore(dir string) (member.Store, error) {
	d, err := openDatabase(dir+"/bank.db", schema)
	if err != nil {
		return nil, err
	}
	teller, err := d.readMeta("teller")
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return &store{d, teller}, nil
}

// Versions and Begin do what those of bank.Upgradable do.
func (s *store) Versions() (lowest, highest uint64) { return 1, 2 }

func (s *store) Begin(version uint64) {
	if version < 2 {
		return
	}
	if _, err := s.apply(func() (string, error) { return "", s.exec(`UPDATE header SET format = 2`) }); err != nil {
		member.Halt(err)
	}
}

func (s *store) Apply(input string) (output string) {
	return outputOf(s.apply(func() (string, error) { return s.execute(input) }))
}

// Read uses the open transaction too. Another connection would see only the last commit.
func (s *store) Read(query string) (output string) {
	return outputOf(s.read(func() (string, error) {
		b, _, err := s.load(query)
		if err != nil {
			return "", err
		}
		return b.Read(query), nil
	}))
}

// outputOf makes an output of a refusal, such as a broken constraint, which all nodes get alike.
// It omits SQLite's message, because a node with another release of SQLite may word it differently.
func outputOf(output string, refusal error) string {
	if e, ok := errors.AsType[*sqlite.Error](refusal); ok {
		return fmt.Sprint("error SQLite result code ", e.Code()&0xff)
	}
	if refusal != nil {
		return "error " + refusal.Error()
	}
	return output
}

// execute loads what a command needs, and leaves the rules to package bank.
func (s *store) execute(input string) (output string, err error) {
	b, op, err := s.load(input)
	if err != nil {
		return "", err
	}
	before := b.Balances()
	output = b.Apply(input)

	for _, name := range []string{op.Account, op.Destination} {
		if balance, _ := b.Balance(name); balance != before[name] {
			if err := s.exec(`REPLACE INTO accounts VALUES (?, ?)`, name, balance); err != nil {
				return "", err
			}
		}
	}
	if op.Serial() != "" && strings.HasPrefix(output, "ok ") {
		return output, s.recordSerial(op.Serial())
	}
	return output, nil
}

// recordSerial lists a serial as paid. If the list gets too long, its lowest serial expires.
func (s *store) recordSerial(serial string) error {
	if err := s.exec(`INSERT INTO serials VALUES (?)`, serial); err != nil {
		return err
	}
	return s.exec(`
		UPDATE header SET expired = (SELECT min(serial) FROM serials) WHERE (SELECT count(*) FROM serials) > ?;
		DELETE FROM serials WHERE serial = (SELECT expired FROM header)`, bank.MaxSerials)
}

// load returns a bank that has only the accounts and the serial that an operation names, as far as
// they exist.
func (s *store) load(input string) (*bank.Bank, bank.Operation, error) {
	op, _ := bank.Parse(input) // A malformed operation names nothing.
	b := bank.New(s.teller)
	if op.Verb == bank.VerbDeposit {
		if err := s.loadSerial(b, op.Serial()); err != nil {
			return nil, op, err
		}
	}

	for _, name := range []string{op.Account, op.Destination} {
		scan := func(row *sql.Rows) error {
			var balance int64
			if err := row.Scan(&balance); err != nil {
				member.Halt(err) // The bank writes only integers, so the file is damaged.
			}
			bank.WithAccount(name, balance)(b)
			return nil
		}
		if err := s.query(scan, `SELECT balance FROM accounts WHERE name = ?`, name); err != nil {
			return nil, op, err
		}
	}
	return b, op, nil
}

// loadSerial restores b from the header of a snapshot, followed by the serial if that is paid.
func (s *store) loadSerial(b *bank.Bank, serial string) error {
	h, isPaid := header{teller: s.teller}, false
	scan := func(row *sql.Rows) error {
		if err := row.Scan(&h.format, &h.expired, &isPaid); err != nil {
			member.Halt(err)
		}
		return nil
	}
	err := s.query(scan, `SELECT format, expired, ? IN (SELECT serial FROM serials) FROM header`, serial)
	if err != nil {
		return err
	}

	snapshot := h.String()
	if isPaid {
		snapshot += " #" + serial
	}
	if err := b.Restore(snapshot); err != nil {
		member.Halt(err) // The bank writes only valid headers, so the file is damaged.
	}
	return nil
}
