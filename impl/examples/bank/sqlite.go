package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"multipaxos/impl/member"
)

// This file makes SQLite safe for a member.Store, and knows nothing of the bank. Copy it as it is.
//
// The open transaction holds the acknowledged commands of many clients, but each command must
// behave as if it had a transaction of its own. These are the ways in which SQLite lets a command
// end the transaction or make its commit fail, each with the page of
// https://www.sqlite.org/docs.html, and with what this file does about it:
//
//   - COMMIT, END, ROLLBACK, and RELEASE or ROLLBACK TO of an outer savepoint (lang_transaction,
//     lang_savepoint). All transaction statements are refused.
//   - ON CONFLICT ROLLBACK in a table, or OR ROLLBACK in a statement (lang_conflict). The command
//     is refused, and the earlier ones are repeated in a new transaction. Those may be some
//     thousand, so prefer ABORT, the default, which has the same result.
//   - RAISE(ROLLBACK, ...) in a trigger (lang_createtrigger). It is handled in the same way.
//   - SQLITE_FULL, because AUTOINCREMENT has no number left (autoinc). So is this.
//   - A full disk, SQLITE_IOERR, SQLITE_NOMEM, SQLITE_BUSY or SQLITE_INTERRUPT
//     (c3ref/get_autocommit). This node stops. It always holds the write lock, and interrupts
//     nothing.
//   - A deferred foreign key is violated at the commit, also by DROP TABLE (foreignkeys). Those
//     keys are checked after each command, which is refused if it has violated one.
//   - PRAGMA defer_foreign_keys, query_only or max_page_count (pragma). Pragmas are refused.
//   - A writing statement is unfinished at the commit (lang_transaction). This file closes all rows
//     itself.
//   - A reader holds a lock at the commit (lang_transaction). WAL mode prevents that, and ATTACH is
//     refused.
//   - A virtual table fails to sync (vtab). None may be created, not even for FTS5.
//   - A commit hook objects (c3ref/commit_hook). This file has its own, which objects to every
//     commit but the store's.
//   - The mark's table is changed, or gets a trigger or an invalid foreign key. Commands are kept
//     away from the table meta.
//
// If the transaction is lost in any other way, Commit fails before it writes the mark. The open
// transaction must fit in memory. "go test ./bank -run RandomSQL" compares the store with plain
// SQLite on random schemas and statements.
//
// This file also refuses what could differ between nodes: temporary tables, ANALYZE, and functions
// such as random() and last_insert_rowid(); use RETURNING for that. It refuses a command that gives
// a row the highest rowid, 2^63-1, because SQLite would pick that table's next ones at random. It
// is no sandbox, and does not catch date('now'), a column's random default, a row that your schema
// or RestoreFrom gives that rowid, or a query that never ends.
//
// Invariants:
//   - Between commands, the transaction holds exactly those in redo, and could be committed.
//   - Only commitAndBegin makes anything durable, and never after the transaction has been lost.

// A database has the methods Commit, Mark and Close of member.Store.
type database struct {
	pool    *sql.DB   // provides the connections of views
	conn    *sql.Conn // has the open transaction; a sql.Tx would not notice its end
	control map[string]*sql.Stmt
	redo    []command // the commands that have succeeded since the last commit

	// These are shared with SQLite's callbacks.
	inCommand     bool
	committing    bool
	rolledBack    bool
	tablesChanged bool
	tookLastRowid bool
}

// A command runs SQL through exec and query. An error refuses it, and undoes all its statements. It
// may be called again, so it must change nothing but the database.
type command func() (output string, err error)

const settings = "?_pragma=busy_timeout(5000)&_pragma=foreign_keys(ON)&_defensive=1" +
	// Readers and the writer do not wait for each other, and the WAL shrinks after a long view.
	"&_pragma=journal_mode(WAL)&_pragma=journal_size_limit(67108864)" +
	// A commit is durable. fullfsync matters only on macOS.
	"&_pragma=synchronous(FULL)&_pragma=fullfsync(ON)" +
	// Only a commit writes to the disk. In a command, SQLITE_FULL then means the same on all nodes:
	// AUTOINCREMENT has run out of numbers.
	"&_pragma=cache_spill(OFF)&_pragma=temp_store(MEMORY)"

const metaSchema = `
	CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value BLOB NOT NULL);
	INSERT OR IGNORE INTO meta VALUES ('mark', x'');
	CREATE TEMP TABLE meta_probe (
		id INTEGER PRIMARY KEY,
		parent REFERENCES meta_probe DEFERRABLE INITIALLY DEFERRED
	);`

var (
	errRolledBack = errors.New("the transaction was rolled back")
	// Once a table has that rowid, SQLite picks those of new rows at random.
	errLastRowid = errors.New("a rowid must be below 9223372036854775807")
)

// openDatabase runs schema at each start, so that must change only a new database.
func openDatabase(path, schema string) (*database, error) {
	pool, err := sql.Open("sqlite", "file:"+url.PathEscape(path)+settings)
	if err != nil {
		return nil, err
	}
	d := &database{pool: pool, control: map[string]*sql.Stmt{}}
	if d.conn, err = pool.Conn(context.Background()); err != nil {
		return nil, errors.Join(err, pool.Close())
	}

	if err = d.conn.Raw(d.registerCallbacks); err == nil {
		err = d.exec("BEGIN IMMEDIATE;" + metaSchema + schema)
	}
	if err == nil {
		err = d.commitAndBegin()
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *database) registerCallbacks(conn any) error {
	hooks := conn.(sqlite.HookRegisterer)
	hooks.RegisterRollbackHook(func() { d.rolledBack = true })
	hooks.RegisterPreUpdateHook(func(row sqlite.SQLitePreUpdateData) {
		d.tookLastRowid = d.tookLastRowid || row.Op != sqlite3.SQLITE_DELETE && row.NewRowID == math.MaxInt64
	})
	hooks.RegisterCommitHook(func() (veto int32) {
		if d.committing {
			return 0
		}
		return 1 // Outside a transaction, each statement would commit by itself.
	})
	return conn.(sqlite.AuthorizerRegisterer).RegisterAuthorizer(d.authorize)
}

// Close discards the open transaction.
func (d *database) Close() (err error) {
	for _, statement := range d.control {
		err = errors.Join(err, statement.Close())
	}
	return errors.Join(err, d.conn.Close(), d.pool.Close())
}

func (d *database) Commit(mark string) error {
	if err := d.writeMeta("mark", []byte(mark)); err != nil {
		return err
	}
	return d.commitAndBegin()
}

func (d *database) commitAndBegin() error {
	d.committing = true
	defer func() { d.committing = false }()
	d.redo = nil
	return d.exec("COMMIT; BEGIN IMMEDIATE")
}

func (d *database) Mark() (string, error) {
	mark, err := d.readMeta("mark")
	return string(mark), err
}

func (d *database) readMeta(name string) (value []byte, err error) {
	err = d.query(func(row *sql.Rows) error { return row.Scan(&value) }, `SELECT value FROM meta WHERE name = ?`, name)
	return value, err
}

func (d *database) writeMeta(name string, value []byte) error {
	return d.exec(`UPDATE meta SET value = ? WHERE name = ?`, value, name)
}

// exec runs statements. Outside a command, a commit must follow, as it does after RestoreFrom.
func (d *database) exec(statements string, args ...any) error {
	if d.rolledBack {
		return errRolledBack
	}
	_, err := d.conn.ExecContext(context.Background(), statements, args...)
	return d.haltOnFailure(err)
}

// query passes each row of a statement to scan. It closes the rows itself, because an unfinished
// statement can make a commit fail.
func (d *database) query(scan func(*sql.Rows) error, statement string, args ...any) error {
	if d.rolledBack {
		return errRolledBack
	}
	rows, err := d.conn.QueryContext(context.Background(), statement, args...)
	if err != nil {
		return d.haltOnFailure(err)
	}
	defer rows.Close()
	for err == nil && rows.Next() {
		err = scan(rows)
	}
	return d.haltOnFailure(cmp.Or(rows.Err(), err))
}

// refusalCodes are the errors that depend only on a command and the data.
var refusalCodes = []int{sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH,
	sqlite3.SQLITE_TOOBIG, sqlite3.SQLITE_RANGE, sqlite3.SQLITE_AUTH, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_FULL}

// haltOnFailure keeps a command from seeing an error that other nodes may not get.
func (d *database) haltOnFailure(err error) error {
	if e, ok := errors.AsType[*sqlite.Error](err); ok && d.inCommand && !slices.Contains(refusalCodes, e.Code()&0xff) {
		member.Halt(err)
	}
	return err
}

// apply runs a command for Apply or Begin. After an error or a panic, it has had no effect.
func (d *database) apply(c command) (output string, refusal error) {
	d.must("SAVEPOINT command")
	succeeded := false
	defer func() {
		if !succeeded {
			d.undo()
		}
	}()

	if output, refusal = d.run(c); refusal == nil {
		refusal = d.checkCommittable()
	}
	if refusal != nil {
		return "", refusal
	}

	d.must("RELEASE command")
	d.redo, succeeded = append(d.redo, c), true
	return output, nil
}

// read runs a command for Read, and undoes whatever it has written.
func (d *database) read(c command) (output string, refusal error) {
	d.must("SAVEPOINT command")
	defer d.undo()
	return d.run(c)
}

func (d *database) run(c command) (output string, err error) {
	d.inCommand, d.tablesChanged, d.tookLastRowid = true, false, false
	defer func() { d.inCommand = false }()
	switch output, err = c(); {
	case d.tookLastRowid: // Even its error may depend on a random rowid.
		return "", errLastRowid
	case err == nil && d.rolledBack: // The command has ignored an error.
		return "", errRolledBack
	}
	return output, err
}

// undo takes back the current command. If SQLite has taken back the earlier ones too, it repeats
// those.
func (d *database) undo() {
	if !d.rolledBack {
		d.must("ROLLBACK TO command")
		d.must("RELEASE command")
		return
	}

	d.must("BEGIN IMMEDIATE")
	d.rolledBack = false
	for _, c := range d.redo {
		if _, err := d.run(c); err != nil {
			member.Halt(fmt.Errorf("a command fails when it is repeated, so it is not deterministic: %w", err))
		}
	}
}

// checkCommittable returns the error that Commit would meet.
func (d *database) checkCommittable() error {
	if d.tablesChanged { // An invalid foreign key makes its parent table read-only.
		err := d.exec(`UPDATE meta SET name = name, value = value WHERE false`)
		if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code() == sqlite3.SQLITE_ERROR {
			return err
		} else if err != nil {
			member.Halt(err)
		}
	}

	// SQLite counts violations of deferred keys, and commits only at zero. The count is negative if
	// a command has repaired old orphans, which shows only in that one more violation goes unseen.
	isPositive := d.hasViolations()
	d.must("INSERT INTO temp.meta_probe VALUES (1, 2)")
	if isNegative := !d.hasViolations(); isPositive || isNegative {
		return errors.New("deferred FOREIGN KEY constraint failed")
	}
	d.must("DELETE FROM temp.meta_probe")
	return nil
}

func (d *database) hasViolations() bool {
	var violated int
	err := d.conn.Raw(func(conn any) (err error) {
		violated, _, err = conn.(sqlite.DBStatus).Status(sqlite.DBStatusDeferredFKs, false)
		return err
	})
	if err != nil {
		member.Halt(err)
	}
	return violated != 0
}

// must runs a statement that fails only if the database does.
func (d *database) must(statement string) {
	if d.control[statement] == nil {
		prepared, err := d.conn.PrepareContext(context.Background(), statement)
		if err != nil {
			member.Halt(err)
		}
		d.control[statement] = prepared
	}
	if _, err := d.control[statement].Exec(); err != nil {
		member.Halt(fmt.Errorf("%s: %w", statement, err))
	}
}

// These differ from node to node.
var (
	localTables    = []string{"meta", "meta_probe", "dbstat", "sqlite_dbpage"}
	localFunctions = []string{"random", "randomblob", "changes", "total_changes", "last_insert_rowid",
		"current_date", "current_time", "current_timestamp", "sqlite_offset", "sqlite_version", "sqlite_source_id"}
)

// authorize is called for each action that SQLite compiles, also in triggers and views. Whatever it
// does not list is refused: transaction statements, temporary and virtual tables, ATTACH and
// ANALYZE.
func (d *database) authorize(action sqlite.AuthorizerActionCode, a, b, schema, _ string) sqlite.AuthorizerReturnCode {
	isShared := func(table string) bool { return !slices.Contains(localTables, strings.ToLower(table)) }
	allowed := false
	switch action {
	case sqlite.AuthSelect, sqlite.AuthRecursive, sqlite.AuthReindex:
		allowed = true
	case sqlite.AuthRead, sqlite.AuthUpdate, sqlite.AuthDelete, sqlite.AuthDropTable, sqlite.AuthDropView:
		allowed = isShared(a)
	case sqlite.AuthInsert, sqlite.AuthCreateView, sqlite.AuthCreateTable:
		allowed = isShared(a) && schema == "main"
	case sqlite.AuthCreateIndex, sqlite.AuthDropIndex, sqlite.AuthCreateTrigger, sqlite.AuthDropTrigger,
		sqlite.AuthAlterTable:
		allowed = isShared(b)
	case sqlite.AuthFunction:
		allowed = !slices.Contains(localFunctions, b)
	case sqlite.AuthPragma:
		allowed = a == "quick_check" // ALTER TABLE uses it.
	}

	if d.inCommand && !allowed {
		return sqlite.AuthorizerDeny
	}
	d.tablesChanged = d.tablesChanged || action == sqlite.AuthCreateTable || action == sqlite.AuthAlterTable
	return sqlite.AuthorizerOK
}
