package webpage

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// In both themes, each text colour must have a contrast of at least 4.5 with its backgrounds, as
// WCAG requires for small text.
func TestTextContrast(t *testing.T) {
	light, dark, found := strings.Cut(Theme, "prefers-color-scheme: dark")
	require.True(t, found)
	nodes := []string{"n0", "n1", "n2", "n3", "n4", "n5", "n6", "n7"}
	texts := map[string][]string{
		"back":    append([]string{"text", "dim", "link", "bad", "good", "cut"}, nodes...),
		"panel":   append([]string{"text", "dim", "link"}, nodes...),
		"chosen":  append([]string{"text", "dim"}, nodes...),
		"changed": append([]string{"text", "dim", "bad"}, nodes...),
		"badback": append([]string{"text", "dim", "link", "bad"}, nodes...), "goodback": {"text", "link", "good"},
	}
	for theme, part := range map[string]string{"light": light, "dark": dark} {
		colours := map[string]string{}
		for _, m := range regexp.MustCompile(`--(\w+): #([0-9a-fA-F]{6})`).FindAllStringSubmatch(part, -1) {
			if colours[m[1]] == "" {
				colours[m[1]] = m[2]
			}
		}
		for back, over := range texts {
			for _, text := range over {
				require.NotEmpty(t, colours[text], text)
				assert.GreaterOrEqual(t, contrast(t, colours[text], colours[back]),
					4.5, "%s: %s on %s", theme, text, back)
			}
		}
	}
}

// contrast returns the contrast ratio defined by WCAG 2.
func contrast(t *testing.T, a, b string) float64 {
	x, y := luminance(t, a), luminance(t, b)
	return (max(x, y) + 0.05) / (min(x, y) + 0.05)
}

func luminance(t *testing.T, colour string) (sum float64) {
	for i, weight := range []float64{0.2126, 0.7152, 0.0722} {
		n, err := strconv.ParseUint(colour[2*i:2*i+2], 16, 8)
		require.NoError(t, err)
		c := float64(n) / 255
		if c <= 0.04045 {
			c /= 12.92
		} else {
			c = math.Pow((c+0.055)/1.055, 2.4)
		}
		sum += weight * c
	}
	return sum
}
