// Package bootstrap decides when an empty node may create the cluster.
//
// Guarantee: an attempt succeeds only after a majority of the initial members, and every other
// known node that was not named as absent, has said since the attempt began that it is empty. An
// attempt of Options.Bootstrap goes on without the silent nodes after a timeout.
//
// The caller must pass on all that peers send while the node is empty, and must start the Seed when
// [Bootstrapper.Tick] says so.
package bootstrap
