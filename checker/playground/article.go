package main

import (
	"html/template"
	"os"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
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
	document := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	var rendered strings.Builder
	renderer := html.New(html.WithExtensions(extension.NewTableHTMLRenderer()))
	if err := renderer.Render(&rendered, source, document); err != nil {
		return "", err
	}

	// A wide table scrolls, so the keyboard must reach it.
	text := strings.ReplaceAll(rendered.String(), "<table>", `<table tabindex="0">`)
	return template.HTML(linkTag.ReplaceAllString(text, "")), nil
}
