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

	"multipaxos/impl/batch"
)

// A snapshot is "bank 1 TELLER NAME=BALANCE ...", with the accounts in the order of their names.

// A view is a read transaction.
type view struct {
	tx     *sql.Tx
	teller []byte
}

func (s *store) View() (batch.View, error) {
	tx, err := s.pool.Begin()
	if err != nil {
		return nil, err
	}
	// SQLite freezes a transaction at its first read, so that must not wait for WriteSnapshot.
	var teller []byte
	if err := tx.QueryRow(`SELECT value FROM meta WHERE name = 'teller'`).Scan(&teller); err != nil {
		return nil, errors.Join(err, tx.Rollback())
	}
	return view{tx, teller}, nil
}

func (v view) Close() error { return v.tx.Rollback() }

func (v view) WriteSnapshot(w io.Writer) error {
	// Each account is looked up as a command would. A scan alone would miss damage that misleads a
	// search.
	rows, err := v.tx.Query(`SELECT name, (SELECT balance FROM accounts WHERE name = listed.name)
		FROM accounts AS listed ORDER BY name`)
	if err != nil {
		return err
	}
	defer rows.Close()

	out := bufio.NewWriter(w)
	fmt.Fprint(out, "bank 1 ", base64.RawURLEncoding.EncodeToString(v.teller))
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
	return cmp.Or(rows.Err(), out.Flush())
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

	name, version := next(), next()
	teller, err := base64.RawURLEncoding.DecodeString(next())
	if name != "bank" || version != "1" || err != nil || len(teller) != ed25519.PublicKeySize {
		return cmp.Or(fields.Err(), errors.New(`the snapshot does not start with "bank 1" and the teller's key`))
	}
	s.teller = teller
	if err := s.writeMeta("teller", teller); err != nil {
		return err
	}

	for count := 1; fields.Scan(); count++ {
		if err := s.restoreAccount(fields.Text()); err != nil {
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

func (s *store) restoreAccount(field string) error {
	name, amount, _ := strings.Cut(field, "=")
	balance, err := strconv.ParseInt(amount, 10, 64)
	if err == nil {
		err = s.exec(`INSERT INTO accounts VALUES (?, ?)`, name, balance)
	}
	return err
}
