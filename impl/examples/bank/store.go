package main

import (
	"database/sql"
	"errors"
	"net/url"

	_ "modernc.org/sqlite"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
)

// A store keeps the bank in SQLite. It has the same commands, outputs and snapshots as bank.Bank.
// The member never calls two of its methods at once, so it needs no lock.
type store struct {
	db *sql.DB
	tx *sql.Tx // the open transaction
}

const schema = `
	CREATE TABLE IF NOT EXISTS accounts (
		name    TEXT PRIMARY KEY,
		balance INTEGER NOT NULL CHECK (balance >= 0)
	) WITHOUT ROWID;
	CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value BLOB NOT NULL);
	INSERT OR IGNORE INTO meta VALUES ('teller', zeroblob(32)), ('mark', x'');`

// In WAL mode, readers and the writer do not wait for each other. The other two settings make a
// commit durable; fullfsync matters only on macOS.
const settings = "?_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=fullfsync(ON)"

func openStore(dir string) (member.Store, error) {
	db, err := sql.Open("sqlite", "file:"+url.PathEscape(dir+"/bank.db")+settings)
	if err != nil {
		return nil, err
	}
	s := &store{db: db}
	if s.tx, err = db.Begin(); err == nil {
		_, err = s.tx.Exec(schema)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *store) Close() error {
	if s.tx != nil {
		_ = s.tx.Rollback() // After a failure, the transaction may have ended already.
	}
	return s.db.Close()
}

func (s *store) Apply(input string) (output string) {
	output, err := s.execute(input)
	if err != nil {
		member.Halt(err) // The database has failed. A refusal is an output, not an error.
	}
	return output
}

// execute loads the accounts that a command names, and leaves the rules to package bank.
func (s *store) execute(input string) (output string, err error) {
	op, _ := bank.Parse(input) // A malformed command names no accounts.
	b, err := s.load(op.Account, op.Destination)
	if err != nil {
		return "", err
	}
	before := b.Balances()
	output = b.Apply(input)

	for _, name := range []string{op.Account, op.Destination} {
		if balance, _ := b.Balance(name); balance != before[name] {
			if _, err := s.tx.Exec(`REPLACE INTO accounts VALUES (?, ?)`, name, balance); err != nil {
				return "", err
			}
		}
	}
	return output, nil
}

// load returns a bank that has only the given accounts, as far as they exist.
func (s *store) load(names ...string) (*bank.Bank, error) {
	teller, err := readMeta(s.tx, "teller")
	if err != nil {
		return nil, err
	}
	var accounts []bank.Option
	for _, name := range names {
		var balance int64
		err := s.tx.QueryRow(`SELECT balance FROM accounts WHERE name = ?`, name).Scan(&balance)
		if err == nil {
			accounts = append(accounts, bank.WithAccount(name, balance))
		} else if !errors.Is(err, sql.ErrNoRows) {
			return nil, err
		}
	}
	return bank.New(teller, accounts...), nil
}

// Read uses the open transaction too. Another connection would see only the last commit.
func (s *store) Read(query string) (output string) {
	if !bank.ReadOnly(query) {
		return "error no-query"
	}
	return s.Apply(query)
}

func (s *store) Commit(mark string) error {
	if err := writeMeta(s.tx, "mark", []byte(mark)); err != nil {
		return err
	}
	return s.commitAndBegin()
}

func (s *store) commitAndBegin() (err error) {
	if err = s.tx.Commit(); err == nil {
		s.tx, err = s.db.Begin()
	}
	return err
}

func (s *store) Mark() (string, error) {
	mark, err := readMeta(s.tx, "mark")
	return string(mark), err
}

func readMeta(tx *sql.Tx, name string) (value []byte, err error) {
	err = tx.QueryRow(`SELECT value FROM meta WHERE name = ?`, name).Scan(&value)
	return value, err
}

func writeMeta(tx *sql.Tx, name string, value []byte) error {
	_, err := tx.Exec(`UPDATE meta SET value = ? WHERE name = ?`, value, name)
	return err
}
