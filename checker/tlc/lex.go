package tlc

import "multipaxos/checker/tlc/tlamodule"

// Token is a word, number, string or symbol of a TLA+ module.
type Token tlamodule.Token

// End returns the offset just after t.
func (t Token) End() int { return tlamodule.Token(t).End() }

// Tokens splits the text of a module. Comments and lines of dashes and equals signs are left out.
func Tokens(text string) []Token { return exported(tlamodule.Tokens(text)) }

func exported(tokens []tlamodule.Token) (list []Token) {
	for _, t := range tokens {
		list = append(list, Token(t))
	}
	return list
}

// Defines reports whether tokens begin with a top-level operator definition: a name at the left
// margin, optional parameters, and ==. Indented definitions belong to a LET.
func Defines(tokens []Token) bool {
	for i, t := range tokens {
		switch {
		case i == 0 && t.Column > 1, i == 1 && t.Text != "(" && t.Text != "==", i > 0 && t.Column == 1:
			return false
		case t.Text == "==":
			return true
		}
	}
	return false
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
