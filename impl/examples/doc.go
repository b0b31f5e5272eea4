// Package examples holds two complete services whose state lives in a database: bank on SQLite, and
// documents on bbolt. docs/store.md explains them. This directory is a separate Go module, so that
// users of the library do not download those databases.
package examples
