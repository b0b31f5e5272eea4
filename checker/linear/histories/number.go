package histories

import (
	"math/big"
	"strconv"
	"strings"
)

// This file gives each number one text. Nothing is rounded, because a stale read of a nearly equal
// value would then pass.

const (
	// maxPadding is the number of zeros that an exponent may add to a canonical text. Beyond that,
	// the text keeps an exponent, so that 1e999999999 takes no more memory than it does in
	// the file.
	maxPadding = 40

	// maxRatio is the length of the longest ratio. Reducing a ratio takes quadratic time.
	maxRatio = 1000
)

// numeral returns the canonical text of a number: 3 for 3N, +3, 3.0, 0.3e1, 0x3 and 6/2. It refuses
// numbers that begin with 0, which are octal for some readers.
func numeral(text string) (canonical string, ok bool) {
	if len(text) <= maxPadding && isNatural(text) {
		return text, true
	}
	text = strings.TrimSuffix(strings.TrimSuffix(text, "N"), "M")
	unsigned, isNegative := strings.CutPrefix(text, "-")
	if !isNegative {
		unsigned = strings.TrimPrefix(text, "+")
	}
	unsigned = strings.ToLower(unsigned)
	if digits, isHex := strings.CutPrefix(unsigned, "0x"); isHex {
		n, err := strconv.ParseUint(digits, 16, 64)
		canonical, ok = strconv.FormatUint(n, 10), err == nil
	} else if strings.Contains(unsigned, "/") {
		canonical, ok = canonicalRatio(unsigned)
	} else {
		canonical, ok = canonicalDecimal(unsigned)
	}
	if isNegative && canonical != "0" {
		canonical = "-" + canonical
	}
	return canonical, ok
}

// canonicalRatio reduces a ratio without a sign, and writes it as a decimal if there is an
// exact one.
func canonicalRatio(text string) (canonical string, ok bool) {
	above, below, _ := strings.Cut(text, "/")
	if len(text) > maxRatio || !isNatural(above) || !isNatural(below) {
		return "", false
	}
	ratio, ok := new(big.Rat).SetString(text)
	if !ok {
		return "", false
	}
	if decimals, isExact := ratio.FloatPrec(); isExact {
		return canonicalDecimal(ratio.FloatString(decimals))
	}
	return ratio.String(), true
}

// canonicalDecimal takes a number without a sign, such as 12.50 or 1.25e1.
func canonicalDecimal(text string) (canonical string, ok bool) {
	mantissa, power, hasPower := strings.Cut(text, "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if !isNatural(whole) || !isDigits(fraction) {
		return "", false
	}
	var exponent int64
	if hasPower {
		var err error
		if exponent, err = strconv.ParseInt(power, 10, 32); err != nil {
			return "", false
		}
	}

	// The number is digits × 10^exponent, and digits has no zero at either end.
	padded := strings.TrimLeft(whole+fraction, "0")
	digits := strings.TrimRight(padded, "0")
	exponent += int64(len(padded) - len(digits) - len(fraction))
	point := int64(len(digits)) + exponent // the number of digits before the decimal point
	switch {
	case digits == "":
		return "0", true
	case exponent > maxPadding || point < -maxPadding:
		return digits + "e" + strconv.FormatInt(exponent, 10), true
	case exponent >= 0:
		return digits + strings.Repeat("0", int(exponent)), true
	case point > 0:
		return digits[:point] + "." + digits[point:], true
	}
	return "0." + strings.Repeat("0", int(-point)) + digits, true
}

// isNatural reports whether text is a decimal integer without a sign or a leading zero.
func isNatural(text string) bool {
	return text == "0" || text != "" && text[0] != '0' && isDigits(text)
}

func isDigits(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c < '0' || c > '9' })
}
