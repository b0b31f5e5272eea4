// Package fuzz has the fuzz targets. The packages below it do the work:
//
//	runs     runs simulated clusters, and checks each run
//	shrink   reduces a failing run to a small one
//	filed    saves failing runs in files, and replays them
//	search   searches for schedules that fail
//	zoo      injects known bugs as mutants
package fuzz
