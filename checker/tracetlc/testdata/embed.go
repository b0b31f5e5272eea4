// Package testdata lets 'check vectors' play these scenarios without a checkout.
package testdata

import "embed"

// Scenarios has the scenarios of this directory.
//
//go:embed [^.]*.txt
var Scenarios embed.FS
