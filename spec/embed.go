// Package spec embeds the TLA+ specification, so that a program can run TLC without a checkout.
package spec

import "embed"

// Files holds the modules, models.json, and the configurations of the models.
//
//go:embed [^.]*.tla [^.]*.cfg models.json unreached.txt models/[^.]*.cfg flaws/[^.]*.cfg reads/[^.]*.cfg
var Files embed.FS
