// Package porcupinepage tells a test what a Porcupine page shows. It reads the data from which the
// page's script draws, so it needs no browser.
package porcupinepage

import (
	"encoding/json"
	"html"
	"math"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Page is what a browser shows when the page opens. Operations are named by their labels.
type Page struct {
	Banner     string   // the text above the drawing
	Operations []string // all bars
	Order      []string // the operations through which the order runs, one key after the other
	Red        []string // the operations with a red mark, which cannot follow that order
	Wrong      string   // the operation with a red frame, which the report blames, or ""
}

var (
	dataPattern   = regexp.MustCompile(`const data = (.*)`)
	bannerPattern = regexp.MustCompile(`(?s)<header id="story".*?</header>`)
	tagPattern    = regexp.MustCompile(`<[^>]*>`)
	wrongPattern  = regexp.MustCompile(`\.history-rect'\)\[ *(\d+) *\]`)
)

// Read reads the page in a file.
func Read(t testing.TB, path string) Page {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	match := dataPattern.FindSubmatch(text)
	require.NotNil(t, match, "%s is no Porcupine page", path)
	var data struct{ Partitions []partition }
	require.NoError(t, json.Unmarshal(match[1], &data), path)

	page := Page{Banner: html.UnescapeString(string(tagPattern.ReplaceAll(bannerPattern.Find(text), nil)))}
	for _, p := range data.Partitions {
		for _, o := range p.History {
			page.Operations = append(page.Operations, o.Description)
		}
		for _, order := range p.PartialLinearizations {
			require.NotEmpty(t, order, "%s: Porcupine's script fails on an empty order", path)
		}
		page.addOrder(p)
	}
	if match := wrongPattern.FindSubmatch(text); match != nil {
		i, err := strconv.Atoi(string(match[1]))
		require.NoError(t, err)
		page.Wrong = page.Operations[i]
	}
	return page
}

// A partition has the operations on one key.
type partition struct {
	History []struct {
		Start, End  int
		Description string
	}
	PartialLinearizations [][]struct{ Index int }
}

// addOrder adds the first order of a partition. Like Porcupine's script, it marks each remaining
// operation that real time allows next.
func (page *Page) addOrder(p partition) {
	if len(p.PartialLinearizations) == 0 {
		return
	}
	isOrdered := map[int]bool{}
	for _, step := range p.PartialLinearizations[0] {
		isOrdered[step.Index] = true
		page.Order = append(page.Order, p.History[step.Index].Description)
	}
	firstEnd := math.MaxInt
	for i, o := range p.History {
		if !isOrdered[i] {
			firstEnd = min(firstEnd, o.End)
		}
	}
	for i, o := range p.History {
		if !isOrdered[i] && o.Start <= firstEnd {
			page.Red = append(page.Red, o.Description)
		}
	}
}

// RequirePass requires that the page in a file draws an order through all of its operations.
func RequirePass(t testing.TB, path string) Page {
	t.Helper()
	page := Read(t, path)
	require.NotEmpty(t, page.Order, "%s draws no order", path)
	require.ElementsMatch(t, page.Operations, page.Order, "%s leaves operations out of the order", path)
	require.Empty(t, page.Wrong, path)
	return page
}

// RequireViolation requires that the page in a file draws an order, which ends in a red mark on the
// operation that the report blames.
func RequireViolation(t testing.TB, path string) Page {
	t.Helper()
	page := Read(t, path)
	require.NotEmpty(t, page.Order, "%s draws no order", path)
	require.NotEmpty(t, page.Wrong, "%s blames no operation", path)
	require.Contains(t, page.Red, page.Wrong, "%s has no red mark on the wrong response", path)
	return page
}
