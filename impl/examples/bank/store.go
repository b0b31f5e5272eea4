package main

import (
	"database/sql"
	"errors"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
)

// A store keeps the bank in SQLite. It has the same commands, outputs and snapshots as bank.Bank.
// The member never calls two of its methods at once, so it needs no lock.
type store struct {
	*database
	teller []byte // as in the table meta; no command changes it
}

const schema = `
	CREATE TABLE IF NOT EXISTS accounts (
		name    TEXT PRIMARY KEY,
		balance INTEGER NOT NULL CHECK (balance >= 0)
	) WITHOUT ROWID;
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

func (s *store) Apply(input string) (output string) {
	return outputOf(s.apply(func() (string, error) { return s.execute(input) }))
}

// Read uses the open transaction too. Another connection would see only the last commit.
func (s *store) Read(query string) (output string) {
	if !bank.ReadOnly(query) {
		return "error no-query"
	}
	return outputOf(s.read(func() (string, error) { return s.execute(query) }))
}

// outputOf makes an output of a refusal, such as a broken constraint, which all nodes get alike.
func outputOf(output string, refusal error) string {
	if refusal != nil {
		return "error " + refusal.Error()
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
			if err := s.exec(`REPLACE INTO accounts VALUES (?, ?)`, name, balance); err != nil {
				return "", err
			}
		}
	}
	return output, nil
}

// load returns a bank that has only the given accounts, as far as they exist.
func (s *store) load(names ...string) (*bank.Bank, error) {
	var accounts []bank.Option
	for _, name := range names {
		scan := func(row *sql.Rows) error {
			var balance int64
			if err := row.Scan(&balance); err != nil {
				member.Halt(err) // The bank writes only integers, so the file is damaged.
			}
			accounts = append(accounts, bank.WithAccount(name, balance))
			return nil
		}
		if err := s.query(scan, `SELECT balance FROM accounts WHERE name = ?`, name); err != nil {
			return nil, err
		}
	}
	return bank.New(s.teller, accounts...), nil
}
