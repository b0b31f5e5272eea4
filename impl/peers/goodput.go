package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/impl/peers/cluster"
	"multipaxos/internal/text/markdown"
)

// goodput holds the rows of the operation overload, and the values of each dimension.
type goodput struct {
	rounds    map[pointKey][]cluster.Row
	workloads []workload
	systems   []string
	offers    []float64 // ascending
}

// A pointKey identifies the rows that are rounds of one another.
type pointKey struct {
	workload
	system string
	offer  float64
}

// recovery takes the place of the offer in the key of the measurement after the overload.
const recovery = -1

// splitGoodput separates the rows of the operation overload from the others.
func splitGoodput(rows []cluster.Row) (g goodput, others []cluster.Row) {
	g.rounds = map[pointKey][]cluster.Row{}
	for _, r := range rows {
		if r.Op != "overload" {
			others = append(others, r)
			continue
		}

		key := pointKey{workloadOf(r), systemLabel(r), recovery}
		if !r.Recovery {
			key.offer = r.Offer
			g.offers = appendIfNew(g.offers, r.Offer)
		}
		g.rounds[key] = append(g.rounds[key], r)
		g.workloads = appendIfNew(g.workloads, key.workload)
		g.systems = appendIfNew(g.systems, key.system)
	}
	slices.Sort(g.offers)
	return g, others
}

// percent returns the median goodput, as a percentage of the capacity in the same round.
func percent(rounds []cluster.Row) float64 {
	return median(rounds, func(r cluster.Row) float64 { return 100 * r.Rate / r.Capacity })
}

// printTables prints a table for each workload, in Markdown.
func (g goodput) printTables(out io.Writer) {
	columns := []markdown.Right{"capacity per second"}
	for _, offer := range g.offers {
		columns = append(columns, markdown.Right(fmt.Sprintf("%.4g %%", 100*offer)))
	}
	columns = append(columns, "50 % afterwards")

	for _, w := range g.workloads {
		fmt.Fprintf(out, "\nGoodput by offered load, in percent of the capacity: %v.\n\n%s", w, markdown.Header("", columns))
		for _, system := range g.systems {
			var all []cluster.Row
			texts := make([]string, len(g.offers)+1)
			for i, offer := range append(slices.Clone(g.offers), recovery) {
				if rounds := g.rounds[pointKey{w, system, offer}]; len(rounds) > 0 {
					texts[i] = fmt.Sprintf("%.0f", percent(rounds))
					all = append(all, rounds...)
				}
			}
			if len(all) > 0 {
				capacity := median(all, func(r cluster.Row) float64 { return r.Capacity })
				fmt.Fprint(out, markdown.Row(system, formatNumber(capacity), texts))
			}
		}
	}
}

// The chart has a plot for each workload, and a line for each system. Lengths are in pixels.
const (
	plotLeft, plotWidth = 60, 420
	plotHeight          = 180
	plotPitch           = plotHeight + 76
	legendWidth         = 240
)

var lineColors = []string{"#0072b2", "#56b4e9", "#d55e00", "#009e73", "#e69f00", "#cc79a7", "#888888", "#000000"}

// renderChart returns an SVG image of goodput against offered load.
func (g goodput) renderChart() []byte {
	var b bytes.Buffer
	beginChart(&b, plotLeft+plotWidth+legendWidth, headerSpace+plotPitch*len(g.workloads), "Goodput against offered load",
		fmt.Sprintf("Writes that succeed within %v. Both axes are in percent of each system's capacity.", cluster.Deadline))
	for i, w := range g.workloads {
		g.writePlot(&b, w, headerSpace+i*plotPitch+12)
	}
	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}

func (g goodput) writePlot(b *bytes.Buffer, w workload, top int) {
	highest := 100.0
	for _, rounds := range g.rounds {
		highest = max(highest, percent(rounds))
	}
	x := func(offer float64) int { return plotLeft + int(offer/slices.Max(g.offers)*plotWidth) }
	y := func(percent float64) int { return top + plotHeight - int(percent/highest*plotHeight) }

	writeText(b, margin, top-14, `font-weight="bold"`, w.String())
	for level := 0.0; level <= highest; level += 25 {
		fmt.Fprintf(b, `<path d="M%d %dh%d" stroke="#ddd"/>`+"\n", plotLeft, y(level), plotWidth)
		writeText(b, plotLeft-6, y(level)+4, `text-anchor="end"`, fmt.Sprint(level))
	}
	for _, offer := range g.offers {
		writeText(b, x(offer), y(0)+16, `text-anchor="middle"`, fmt.Sprintf("%.4g", 100*offer))
	}
	writeText(b, plotLeft+plotWidth/2, y(0)+32, `text-anchor="middle" fill="#555"`, "offered load")

	for i, system := range g.systems {
		color := lineColors[i%len(lineColors)]
		var points []string
		for _, offer := range g.offers {
			if rounds := g.rounds[pointKey{w, system, offer}]; len(rounds) > 0 {
				points = append(points, fmt.Sprint(x(offer), ",", y(percent(rounds))))
				fmt.Fprintf(b, `<circle cx="%d" cy="%d" r="3" fill="%s"/>`+"\n", x(offer), y(percent(rounds)), color)
			}
		}
		if len(points) > 0 {
			fmt.Fprintf(b, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`+"\n",
				strings.Join(points, " "), color)
			writeText(b, plotLeft+plotWidth+margin, top+(i+1)*barPitch, `font-weight="bold" fill="`+color+`"`, system)
		}
	}
}
