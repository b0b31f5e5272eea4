package main

import (
	"html/template"
	"os"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
)

// linkTag matches the tags of a link. The page stands alone, so the files that they name are
// absent.
var linkTag = regexp.MustCompile(`<a [^>]*>|</a>`)

// renderArticle returns a Markdown file as HTML. Goldmark omits any raw HTML in it.
func renderArticle(path string) (template.HTML, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	var html strings.Builder
	if err := goldmark.New(goldmark.WithExtensions(extension.Table)).Convert(source, &html); err != nil {
		return "", err
	}

	// A wide table scrolls, so the keyboard must reach it.
	text := strings.ReplaceAll(html.String(), "<table>", `<table tabindex="0">`)
	return template.HTML(linkTag.ReplaceAllString(text, "")), nil
}
