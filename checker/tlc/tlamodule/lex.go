package tlamodule

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Token is a word, number, string or symbol of a TLA+ module.
type Token struct {
	Text         string
	Offset       int // Offset is in bytes.
	Line, Column int // Line and Column start at 1, as in TLC.
}

// End returns the offset just after t.
func (t Token) End() int { return t.Offset + len(t.Text) }

// symbols lists the multi-character tokens. A token precedes its prefixes.
var symbols = []string{"|->", "<=>", "[]", "<<", ">>", `/\`, `\/`, "==", "=>", "<=", ">=",
	"->", "<-", "..", ":>", "@@", "/="}

// Tokens splits the text of a module. Comments and lines of dashes and equals signs are left out.
func Tokens(text string) []Token {
	l := lexer{text: text, line: 1}
	for l.next() {
	}
	return l.tokens
}

type lexer struct {
	text      string
	at        int
	line      int
	column    int // the number of characters before at in its line
	tokens    []Token
	keepRules bool // a run of dashes or equals signs is a token, and the rest of its line counts
}

func (l *lexer) next() bool {
	rest := l.text[l.at:]
	switch {
	case rest == "":
		return false
	case strings.ContainsAny(rest[:1], " \t\r\n"):
		l.skip(1)
	case strings.HasPrefix(rest, "(*"):
		l.skip(CommentEnd(rest))
	case l.keepRules && isRule(rest):
		l.token(len(rest) - len(strings.TrimLeft(rest, rest[:1])))
	case strings.HasPrefix(rest, `\*`), isRule(rest):
		l.skip(lineEnd(rest))
	default:
		l.token(tokenLength(rest))
	}
	return true
}

func isRule(s string) bool { return strings.HasPrefix(s, "----") || strings.HasPrefix(s, "====") }

// skip advances by n bytes, counting lines and columns.
func (l *lexer) skip(n int) {
	for _, r := range l.text[l.at : l.at+n] {
		if l.column++; r == '\n' {
			l.line, l.column = l.line+1, 0
		}
	}
	l.at += n
}

func (l *lexer) token(n int) {
	l.tokens = append(l.tokens, Token{Text: l.text[l.at : l.at+n], Offset: l.at, Line: l.line, Column: l.column + 1})
	l.skip(n)
}

func lineEnd(s string) int {
	if i := strings.IndexByte(s, '\n'); i >= 0 {
		return i
	}
	return len(s)
}

// CommentEnd is the length of the comment that s begins with. Comments nest. A comment that does
// not end takes all of s.
func CommentEnd(s string) int {
	depth := 0
	for i := 0; i < len(s)-1; i++ {
		switch s[i : i+2] {
		case "(*":
			depth++
			i++
		case "*)":
			depth--
			i++
		}
		if depth == 0 {
			return i + 1
		}
	}
	return len(s)
}

func tokenLength(s string) int {
	if n := wordLength(s); n > 0 {
		return n
	}
	if i := slices.IndexFunc(symbols, func(symbol string) bool { return strings.HasPrefix(s, symbol) }); i >= 0 {
		return len(symbols[i])
	}
	switch {
	case s[0] == '"':
		for i := 1; i < len(s); i++ {
			switch s[i] {
			case '\\':
				i++
			case '"':
				return i + 1
			}
		}
		return len(s)
	case s[0] == '\\' && len(s) > 1 && isLetter(rune(s[1])):
		return 1 + wordLength(s[1:])
	}
	_, n := utf8.DecodeRuneInString(s)
	return n
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }

func wordLength(s string) int {
	i := strings.IndexFunc(s, func(r rune) bool { return !isLetter(r) && r != '_' && (r < '0' || r > '9') })
	if i < 0 {
		return len(s)
	}
	return i
}
