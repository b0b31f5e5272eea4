//go:build unix && !linux

package storetest

func newPauser(script) (pauser, error) { return intervalPauser{}, nil }

func acceptPauses() error { return nil }
