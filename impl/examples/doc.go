// Package examples holds complete services to read and copy. Their state lives in a database: bank
// on SQLite, documents on bbolt, and pebblekv on Pebble. docs/library/store.md explains them. This
// directory is a separate Go module, so that users of the library do not download those databases.
//
// To see what damaged pages and truncated files do to each store:
//
//	go test ./bank ./documents ./pebblekv -v -run DamagedFiles -trials 100
//
// Where possible, go.mod has the same versions of indirect dependencies as impl/peers/go.mod, so
// that CI compiles each dependency once.
package examples
