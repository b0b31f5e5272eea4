// Package fuzz has the fuzz targets, in targets_test.go. The packages below it do the work, and
// README.md says what each of them does.
package fuzz
