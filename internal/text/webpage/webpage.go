// Package webpage has what the trace page and the playground share: their colors, their diagram of
// time, and the means to put scripts and data into one file that makes no requests.
package webpage

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
)

// Theme is the style sheet that defines the colors, for light and dark.
//
//go:embed theme.css
var Theme string

// Diagram is the script that draws the diagram of time. It defines newDiagram and followLane.
//
//go:embed diagram.js
var Diagram string

// Policy returns a content security policy that forbids requests, and allows only the given
// scripts, even if the page's data contains others. It ends with the directive script-src.
func Policy(scripts ...template.JS) string {
	policy := "default-src 'none'; style-src 'unsafe-inline'; script-src"
	for _, script := range scripts {
		sum := sha256.Sum256([]byte(script))
		policy += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return policy
}

// Pack compresses data with gzip and encodes it in base64, which needs no escaping.
func Pack(data []byte) template.HTML {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	// Writing to a bytes.Buffer cannot fail.
	_, _ = w.Write(data)
	_ = w.Close()
	return template.HTML(base64.StdEncoding.EncodeToString(b.Bytes()))
}
