package main

import (
	"database/sql"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed of TestRandomSQL")
	seeds     = flag.Uint64("seeds", 10, "how many seeds TestRandomSQL runs")
)

// A sqlTest sends each command to a store, and to plain SQLite in a transaction of its own.
type sqlTest struct {
	*testing.T
	dir     string
	store   *store
	plain   *sql.DB
	mark    string
	pending [][2]string // the commands since the last commit, with their outputs
}

func newSQLTest(t *testing.T) *sqlTest {
	plain, err := sql.Open("sqlite", ":memory:?_pragma=foreign_keys(ON)")
	require.NoError(t, err)
	plain.SetMaxOpenConns(1)
	s := &sqlTest{T: t, dir: t.TempDir(), plain: plain}
	s.open()
	t.Cleanup(func() {
		require.NoError(t, s.store.Close())
		require.NoError(t, plain.Close())
	})
	return s
}

func (t *sqlTest) open() {
	s, err := openStore(t.dir)
	require.NoError(t, err)
	t.store = s.(*store)
}

func (t *sqlTest) commit() {
	t.mark, t.pending = t.mark+"x", nil
	require.NoError(t, t.store.Commit(t.mark))
}

func (t *sqlTest) restart() {
	require.NoError(t, t.store.Close())
	t.open()
	mark, err := t.store.Mark()
	require.NoError(t, err)
	require.Equal(t, t.mark, mark)
	for _, p := range t.pending {
		require.Equal(t, p[1], textOf(t.store.apply(t.command(p[0]))), p[0])
	}
}

// textOf is like outputOf, but keeps SQLite's message, so that tests compare refusals exactly.
func textOf(output string, refusal error) string {
	if refusal != nil {
		return "error " + refusal.Error()
	}
	return output
}

func TestOutputHasNoMessageOfSQLite(t *testing.T) {
	s := newSQLTest(t)
	duplicate := s.command("CREATE TABLE t (a UNIQUE)\nINSERT INTO t VALUES (1), (1)")
	require.Equal(t, "error SQLite result code 19", outputOf(s.store.apply(duplicate)))
}

func appendRow(out *strings.Builder, row *sql.Rows) error {
	columns, _ := row.Columns() // Scan fails too.
	values, pointers := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		pointers[i] = &values[i]
	}
	err := row.Scan(pointers...)
	fmt.Fprintln(out, values...)
	return err
}

// command runs each line as a query.
func (t *sqlTest) command(text string) command {
	return func() (string, error) {
		var out strings.Builder
		for line := range strings.SplitSeq(text, "\n") {
			if err := t.store.query(func(row *sql.Rows) error { return appendRow(&out, row) }, line); err != nil {
				return "", err
			}
		}
		return out.String(), nil
	}
}

func (t *sqlTest) runPlain(text string) (string, error) {
	tx, err := t.plain.Begin()
	require.NoError(t, err)
	defer tx.Rollback()
	var out strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		rows, err := tx.Query(line)
		if err != nil {
			return "", err
		}
		for rows.Next() {
			require.NoError(t, appendRow(&out, rows))
		}
		if err := rows.Err(); err != nil {
			return "", err
		}
	}
	if err := tx.Commit(); err != nil {
		require.ErrorContains(t, err, "FOREIGN KEY")
		return "error deferred FOREIGN KEY constraint failed", nil
	}
	return out.String(), nil
}

// apply compares the outputs. The store must refuse the statements that are marked as forbidden,
// and may refuse no others.
func (t *sqlTest) apply(text string) (output string) {
	output = textOf(t.store.apply(t.command(text)))
	t.pending = append(t.pending, [2]string{text, output})
	if strings.Contains(text, "/*forbidden*/") {
		require.Regexp(t, "^error", output, text)
	} else {
		require.Equal(t, textOf(t.runPlain(text)), output, text)
	}
	return output
}

func (t *sqlTest) compareRows() {
	for _, query := range []string{
		`SELECT sql FROM sqlite_schema WHERE tbl_name NOT IN ('meta', 'accounts', 'serials', 'header') ORDER BY name`,
		`SELECT * FROM sqlite_sequence ORDER BY 1`,
		`SELECT * FROM t1 ORDER BY 1, 2, 3`, `SELECT * FROM t2 ORDER BY 1, 2, 3`, `SELECT * FROM t3 ORDER BY 1, 2, 3`,
	} {
		require.Equal(t, textOf(t.runPlain(query)), textOf(t.store.read(t.command(query))), query)
	}
}

var grammar = map[string][]string{
	"command": {"$write", "$write", "$write$returning", "$write\n$write", "$statement", "$statement\n$statement",
		"$statement; $statement"},
	"statement": {"$write$returning", "$write", "$schema", "$schema", "$select", "/*forbidden*/ $forbidden", "$invalid"},
	"write": {"$insert", "$insert", "$insert", "$insert, ($n, $value, $value)", "$insert ON CONFLICT DO NOTHING",
		"$insert ON CONFLICT DO UPDATE SET $column = $value", "UPDATE$or $table SET $column = $value WHERE id >= $n",
		"DELETE FROM $table WHERE $column = $n"},
	"insert": {"INSERT$or INTO $table (id, a, b) VALUES ($n, $value, $value)"},
	"select": {"SELECT * FROM $table ORDER BY 1, 2, 3", "SELECT count(*) FROM v", "SELECT key FROM json_each('[1]')"},
	"schema": {"CREATE TABLE $table $definition", "CREATE TABLE IF NOT EXISTS $table $definition",
		"DROP TABLE $table\nCREATE TABLE $table $definition", "CREATE UNIQUE INDEX i$n ON $table ($column)",
		"DROP INDEX i$n", "$trigger", "$trigger", "DROP TRIGGER g$n", "CREATE VIEW v AS SELECT * FROM $table",
		"CREATE TRIGGER g$n INSTEAD OF DELETE ON v BEGIN $action; END", "DELETE FROM v", "DROP VIEW v", "REINDEX $table",
		"ALTER TABLE $table ADD c INT $constraint", "ALTER TABLE $table DROP c", "ALTER TABLE $table RENAME c TO d"},
	"definition": {"(id INTEGER PRIMARY KEY$conflict, $columns)", "(id INTEGER PRIMARY KEY AUTOINCREMENT, $columns)",
		"(id INT PRIMARY KEY$conflict, $columns) WITHOUT ROWID", "(id INT PRIMARY KEY, $columns) STRICT"},
	"columns": {"a INT $constraint, b INT $constraint", "a INT $constraint, b INT, UNIQUE (a, b)$conflict",
		"a INT, b INT $constraint, e INT AS (a + b) UNIQUE$conflict"},
	"constraint": {"", "NOT NULL$conflict DEFAULT 1", "UNIQUE$conflict", "CHECK (a != $n)", "$reference",
		"$reference DEFERRABLE INITIALLY DEFERRED", "$reference DEFERRABLE INITIALLY DEFERRED"},
	"reference": {"REFERENCES $table", "REFERENCES $table ON DELETE $cascade ON UPDATE $cascade"},
	"cascade":   {"CASCADE", "SET NULL", "SET DEFAULT", "RESTRICT", "NO ACTION"},
	"trigger":   {"CREATE TRIGGER g$n $when $event BEGIN $action; END"},
	"when":      {"BEFORE", "AFTER"},
	"event":     {"INSERT ON $table WHEN new.a = $n", "UPDATE ON $table WHEN new.a > $n", "DELETE ON $table"},
	"action": {"$write", "$write; $action", "SELECT RAISE(ROLLBACK, 'raised')", "SELECT RAISE(ABORT, 'raised')",
		"SELECT RAISE(FAIL, 'raised')", "SELECT RAISE(IGNORE)"},
	"forbidden": {"BEGIN", "BEGIN EXCLUSIVE", "COMMIT", "END", "ROLLBACK", "SAVEPOINT command", "RELEASE command",
		"ROLLBACK TO command", "PRAGMA defer_foreign_keys = ON", "PRAGMA query_only = ON", "PRAGMA max_page_count = 1",
		"ATTACH ':memory:' AS other", "CREATE TEMP TABLE $table (a)", "CREATE TABLE temp.$table (a)",
		"CREATE TRIGGER temp.m AFTER INSERT ON $table BEGIN $action; END", "CREATE VIRTUAL TABLE f USING fts5(a)",
		"DROP TABLE meta", "DELETE FROM META", "SELECT value FROM meta", "ALTER TABLE meta RENAME TO m",
		"CREATE TRIGGER m BEFORE UPDATE ON meta BEGIN $action; END", "CREATE UNIQUE INDEX m ON meta (value)",
		"CREATE TABLE m (a REFERENCES meta (value))", "ALTER TABLE $table ADD m REFERENCES meta (value)",
		"CREATE TABLE m (name TEXT PRIMARY KEY, value BLOB NOT NULL)\nINSERT INTO m SELECT * FROM meta",
		"DROP TABLE meta_probe", "UPDATE sqlite_dbpage SET data = zeroblob(4096)", "SELECT last_insert_rowid()",
		"SELECT RANDOM()", "ANALYZE"},
	"invalid": {"", "nonsense", "VACUUM", "SELECT ?", "SELECT zeroblob(1 << 40)", "SELECT abs(-1 << 63)",
		"DELETE FROM sqlite_schema"},
	"returning":  {" RETURNING id, a"},
	"or":         {"", " OR $resolution"},
	"conflict":   {"", " ON CONFLICT $resolution"},
	"resolution": {"ROLLBACK", "ROLLBACK", "ABORT", "FAIL", "IGNORE", "REPLACE"},
	"table":      {"t1", "t2", "t3"},
	"column":     {"id", "a", "b"},
	"value":      {"$n", "$n", "$n", "$n", "NULL", "NULL", "'text'"},
	"n":          {"1", "2", "3", "4", "5", "6", "7", "8"},
}

var nonterminal = regexp.MustCompile(`\$[a-z]+`)

func expand(r *rand.Rand, text string) string {
	return nonterminal.ReplaceAllStringFunc(text, func(name string) string {
		choices := grammar[name[1:]]
		return expand(r, choices[r.IntN(len(choices))])
	})
}

func TestRandomSQL(t *testing.T) {
	var commands, successes, deferred int
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, r := newSQLTest(t), rand.New(rand.NewPCG(seed, 0))
			for _, table := range grammar["table"] {
				s.apply(expand(r, "CREATE TABLE "+table+" $definition"))
			}
			for range 300 {
				commands++
				if output := s.apply(expand(r, "$command")); strings.HasPrefix(output, "error deferred") {
					deferred++
				} else if !strings.HasPrefix(output, "error") {
					successes++
				}
				switch r.IntN(40) {
				case 0, 1:
					s.commit()
				case 2:
					s.restart()
				case 3:
					_, _ = s.store.read(s.command(expand(r, "$command"))) // It must have no effect.
				}
				s.compareRows()
			}
			s.commit()
		})
		require.True(t, passed, "reproduce with: go test ./bank -run RandomSQL -seed %d -seeds 1", seed)
	}
	t.Logf("%d commands: %d succeed, and %d break a deferred key", commands, successes, deferred)
	require.Greater(t, successes, commands/10)
}

func TestRareFailuresKeepEarlierCommands(t *testing.T) {
	for want, commands := range map[string][]string{
		"database or disk is full": {
			"CREATE TABLE t1 (id INTEGER PRIMARY KEY AUTOINCREMENT, a, b)",
			"INSERT INTO t1 (id) VALUES (1)\nUPDATE sqlite_sequence SET seq = 9223372036854775807",
			"INSERT INTO t1 (a) VALUES (1)",
		},
		"deferred FOREIGN KEY": { // The count of violations becomes negative.
			"CREATE TABLE t1 (id, a, b)\nCREATE UNIQUE INDEX i ON t1 (id)\nINSERT INTO t1 (id) VALUES (1)",
			"CREATE TABLE t2 (id REFERENCES t1 (id) DEFERRABLE INITIALLY DEFERRED, a, b)",
			"INSERT INTO t2 (id) VALUES (1), (1)",
			"DROP INDEX i\nDROP TABLE t1\nCREATE TABLE t1 (id UNIQUE, a, b)",
			"INSERT INTO t2 (id) VALUES (1)\nINSERT INTO t1 (id) VALUES (1)",
		},
	} {
		s, output := newSQLTest(t), ""
		for _, text := range commands {
			output = s.apply(text)
		}
		require.Contains(t, output, want)
		s.commit()
		s.restart()
		s.compareRows()
	}
}

func TestRowidsNeverBecomeRandom(t *testing.T) {
	const last = "9223372036854775807"
	s := newSQLTest(t)
	s.apply("CREATE TABLE t1 (id INTEGER PRIMARY KEY, a, b)\nCREATE TABLE t2 (id, a, b)")
	s.apply("CREATE TABLE t3 (id INTEGER PRIMARY KEY, a, b) WITHOUT ROWID\nINSERT INTO t3 (id) VALUES (" + last + ")")
	s.apply("CREATE TRIGGER g AFTER DELETE ON t3 BEGIN INSERT INTO t2 (rowid) VALUES (old.id); END")
	s.apply("INSERT INTO t1 (id) VALUES (" + last + " - 1)")
	for _, text := range []string{
		"INSERT INTO t1 (a) VALUES (1)",
		"UPDATE t1 SET id = id + 1",
		"DELETE FROM t3",
		"INSERT INTO t2 (rowid) VALUES (" + last + "), (NULL) RETURNING rowid\nDELETE FROM t2",
		"INSERT INTO t2 (rowid) VALUES (" + last + ")\nINSERT OR ROLLBACK INTO t1 SELECT * FROM t1",
	} {
		_, err := s.store.read(s.command(text))
		require.ErrorIs(t, err, errLastRowid, text)
		require.Contains(t, s.apply("/*forbidden*/ "+text), errLastRowid.Error())
		s.compareRows()
	}
	require.Equal(t, "1\n", s.apply("INSERT INTO t2 (a) VALUES (1) RETURNING rowid"))
}

func TestCarelessCommandHasNoEffect(t *testing.T) {
	s := newSQLTest(t)
	s.apply("CREATE TABLE t1 (id NOT NULL ON CONFLICT ROLLBACK, a, b)")
	_, err := s.store.apply(func() (string, error) {
		_ = s.store.exec("INSERT INTO t1 (id) VALUES (NULL)")
		_ = s.store.exec("CREATE TABLE t2 (id, a, b)")
		return "ok", nil
	})
	require.ErrorIs(t, err, errRolledBack)
	require.Panics(t, func() {
		_, _ = s.store.apply(func() (string, error) {
			return "", s.store.query(func(*sql.Rows) error { panic("bug") }, "INSERT INTO t1 (id) VALUES (1) RETURNING id")
		})
	})
	s.commit()
	s.compareRows()
}

func TestNoMarkIsWrittenAfterTheTransactionHasEnded(t *testing.T) {
	for _, end := range []string{"ROLLBACK", "COMMIT", "ROLLBACK; BEGIN"} {
		s := newSQLTest(t)
		s.commit()
		s.apply("CREATE TABLE t1 (id, a, b)")
		_ = s.store.exec(end)
		require.ErrorIs(t, s.store.Commit("wrong"), errRolledBack)
		s.restart()
	}
}
