package main

import (
	"bufio"
	"cmp"
	"crypto/ed25519"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"multipaxos/impl/bank"
	"multipaxos/impl/batch"
)

// A snapshot is "bank 2 TELLER #..EXPIRED #SERIAL ... NAME=BALANCE ...", with the serials and the
// accounts in ascending order. Format 1 has no serials.

// A header is the part of a snapshot before the paid serials.
type header struct {
	format  int
	teller  []byte
	expired string // may be empty
}

func (h header) String() string {
	text := fmt.Sprintf("bank %d %s", h.format, base64.RawURLEncoding.EncodeToString(h.teller))
	if h.expired != "" {
		text += " #.." + h.expired
	}
	return text
}

// A view is a read transaction.
type view struct {
	tx     *sql.Tx
	header header
}

func (s *store) View() (batch.View, error) {
	tx, err := s.pool.Begin()
	if err != nil {
		return nil, err
	}
	// SQLite freezes a transaction at its first read, so that must not wait for WriteSnapshot.
	var h header
	row := tx.QueryRow(`SELECT format, value, expired FROM header, meta WHERE name = 'teller'`)
	if err := row.Scan(&h.format, &h.teller, &h.expired); err != nil {
		return nil, errors.Join(err, tx.Rollback())
	}
	return view{tx, h}, nil
}

func (v view) Close() error { return v.tx.Rollback() }

// WriteSnapshot looks up each serial and account as a command would. A scan alone would miss damage
// that misleads a search.
func (v view) WriteSnapshot(w io.Writer) error {
	out := bufio.NewWriter(w)
	fmt.Fprint(out, v.header)
	if err := v.writeSerials(out); err != nil {
		return err
	}
	return cmp.Or(v.writeAccounts(out), out.Flush())
}

func (v view) writeSerials(out io.Writer) error {
	rows, err := v.tx.Query(`SELECT (SELECT serial FROM serials WHERE serial = listed.serial)
		FROM serials AS listed ORDER BY listed.serial`)
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		var serial string
		if err := rows.Scan(&serial); err != nil {
			return err
		}
		fmt.Fprint(out, " #", serial)
	}
	return rows.Err()
}

func (v view) writeAccounts(out io.Writer) error {
	rows, err := v.tx.Query(`SELECT name, (SELECT balance FROM accounts WHERE name = listed.name)
		FROM accounts AS listed ORDER BY name`)
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		var name string
		var balance int64
		if err := rows.Scan(&name, &balance); err != nil {
			return err
		}
		if _, err := fmt.Fprintf(out, " %s=%d", name, balance); err != nil {
			return err
		}
	}
	return rows.Err()
}

// restoreBatch is the number of accounts in one transaction. SQLite holds that in memory.
const restoreBatch = 100_000

func (s *store) RestoreFrom(snapshot io.Reader) error {
	fields := bufio.NewScanner(snapshot)
	fields.Split(bufio.ScanWords)
	next := func() string {
		fields.Scan()
		return fields.Text()
	}

	name, format := next(), next()
	teller, err := base64.RawURLEncoding.DecodeString(next())
	if name != "bank" || format != "1" && format != "2" || err != nil || len(teller) != ed25519.PublicKeySize {
		return cmp.Or(fields.Err(), errors.New(`the snapshot does not start with "bank 2" and the teller's key`))
	}
	s.teller = teller
	if err := s.writeMeta("teller", teller); err != nil {
		return err
	}
	if err := s.exec(`UPDATE header SET format = ?`, format); err != nil {
		return err
	}

	// Package bank checks the serials. Invalid ones would halt every node at the first deposit.
	var start strings.Builder
	fmt.Fprint(&start, "bank ", format, " ", base64.RawURLEncoding.EncodeToString(teller))
	field := next()
	for ; strings.HasPrefix(field, "#"); field = next() {
		start.WriteString(" " + field)
		if err := s.restoreSerial(field); err != nil {
			return err
		}
	}
	if err := new(bank.Bank).Restore(start.String()); err != nil {
		return cmp.Or(fields.Err(), err)
	}

	for count := 1; field != ""; count, field = count+1, next() {
		if err := s.restoreAccount(field); err != nil {
			return cmp.Or(fields.Err(), fmt.Errorf("account %d of the snapshot: %w", count, err))
		}
		if count%restoreBatch == 0 {
			if err := s.commitAndBegin(); err != nil {
				return err
			}
		}
	}
	return fields.Err()
}

func (s *store) restoreSerial(field string) error {
	if expired, ok := strings.CutPrefix(field, "#.."); ok {
		return s.exec(`UPDATE header SET expired = ?`, expired)
	}
	return s.exec(`INSERT INTO serials VALUES (?)`, strings.TrimPrefix(field, "#"))
}

func (s *store) restoreAccount(field string) error {
	name, amount, _ := strings.Cut(field, "=")
	balance, err := strconv.ParseInt(amount, 10, 64)
	if err == nil {
		err = s.exec(`INSERT INTO accounts VALUES (?, ?)`, name, balance)
	}
	return err
}
