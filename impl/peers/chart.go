package main

import (
	"bytes"
	"fmt"
	"html"
)

// The chart is a grid of panels: a row for each workload, and a column for each number of clients.
// A panel has a bar for each system, and a scale of its own. Lengths are in pixels.
const (
	margin      = 16
	headerSpace = 76  // above the panels
	labelWidth  = 190 // the width of the systems' names
	panelWidth  = 220
	valueWidth  = 70 // right of the longest bar in a panel
	titleHeight = 28 // the height of a row's title
	barPitch    = 17
)

// renderChart returns an SVG image of the throughputs.
func renderChart(s summary) []byte {
	rowHeight := titleHeight + barPitch*len(s.systems)
	width := 2*margin + labelWidth + panelWidth*max(len(s.clients), 2)
	height := headerSpace + rowHeight*len(s.workloads) + margin
	var b bytes.Buffer
	beginChart(&b, width, height, "Operations per second",
		"Three nodes on one machine; "+describeRounds(s)+". Lines span the rounds. Each panel has its own scale.")
	for column, clients := range s.clients {
		title := fmt.Sprintf("%d clients", clients)
		if clients == 1 {
			title = "1 client"
		}
		writeText(&b, margin+labelWidth+column*panelWidth, headerSpace-4, `font-weight="bold"`, title)
	}
	for row, w := range s.workloads {
		top := headerSpace + row*rowHeight + titleHeight
		fmt.Fprintf(&b, `<path d="M%d %dH%d" stroke="#ddd"/>`+"\n", margin, top-titleHeight+5, width-margin)
		writeText(&b, margin, top-6, `font-weight="bold"`, w.String())
		for i, system := range s.systems {
			writeText(&b, margin+labelWidth-8, top+i*barPitch+11, `text-anchor="end"`, system)
		}
		for column, clients := range s.clients {
			writePanel(&b, s, w, clients, margin+labelWidth+column*panelWidth, top)
		}
	}
	if note := s.footnote(); note != "" {
		writeText(&b, margin, height-4, `fill="#555"`, note)
	}
	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}

func beginChart(b *bytes.Buffer, width, height int, title, subtitle string) {
	fmt.Fprintf(b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`font-family="sans-serif" font-size="12" fill="#222">`+"\n", width, height)
	fmt.Fprintln(b, `<rect width="100%" height="100%" fill="#fff"/>`)
	writeText(b, margin, 26, `font-size="16" font-weight="bold"`, title)
	writeText(b, margin, 44, `fill="#555"`, subtitle)
}

func writePanel(b *bytes.Buffer, s summary, w workload, clients, left, top int) {
	highest := 0.0
	for _, system := range s.systems {
		highest = max(highest, s.cells[cellKey{w, clients, system}].maxRate)
	}
	length := func(rate float64) int { return max(1, int(rate/highest*(panelWidth-valueWidth))) }
	for i, system := range s.systems {
		y := top + i*barPitch
		c, ok := s.cells[cellKey{w, clients, system}]
		if !ok {
			writeText(b, left, y+11, `fill="#555"`, "no result")
			continue
		}
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", left, y, length(c.Rate),
			barPitch-3, barColor(system))
		fmt.Fprintf(b, `<path d="M%d %dH%d" stroke="#222"/>`+"\n", left+length(c.minRate), y+7, left+length(c.maxRate))
		writeText(b, left+length(c.maxRate)+5, y+11, "", formatNumber(c.Rate)+c.caveat())
	}
}

func barColor(system string) string {
	switch system {
	case library:
		return "#2f7ed8"
	case reference:
		return "#d0d0d0"
	}
	return "#e8a04c"
}

func writeText(b *bytes.Buffer, x, y int, attributes, text string) {
	fmt.Fprintf(b, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(text))
}
