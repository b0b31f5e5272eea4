package space

import "fmt"

// packing is the layout of a global state. Each part is a bit field within one word.
type packing struct {
	width int // width is the number of words.
	parts []part
}

type part struct {
	word  int
	shift uint
	mask  uint64
}

// An overflowError means that a part has more values than its bits can hold. The search then
// restarts with wider states.
type overflowError struct {
	part, width  int
	inCheckpoint bool // inCheckpoint means that the checkpoint has wider states than the search.
}

func (t overflowError) Error() string {
	return fmt.Sprintf("part %d of the state has too many values", t.part)
}

// historyBits returns the size of the part for the Recorder. Most searches have few histories.
func historyBits(width int) uint {
	if width == 1 {
		return 16
	}
	return 30
}

// pack lays out n parts of equal, maximal size, followed by parts of the extra sizes. It uses the
// lower 63 bits of each word.
func pack(width, n int, extra ...uint) packing {
	for bits := uint(32); ; bits-- {
		if p, ok := tryPack(width, n, bits, extra); ok {
			return p
		}
		if bits == 1 {
			panic(fmt.Sprintf("space: %d parts do not fit in %d words", n, width))
		}
	}
}

func tryPack(width, n int, bits uint, extra []uint) (packing, bool) {
	p := packing{width: width}
	sizes := make([]uint, n, n+len(extra))
	for i := range sizes {
		sizes[i] = bits
	}
	used := make([]uint, width)
	for _, size := range append(sizes, extra...) {
		word := 0
		for word < width && used[word]+size > 63 {
			word++
		}
		if word == width {
			return p, false
		}
		p.parts = append(p.parts, part{word, used[word], 1<<size - 1})
		used[word] += size
	}
	return p, true
}

// widthFor returns the least number of words in which each of the n equal parts has the given bits.
func widthFor(n int, bits uint, extra ...uint) int {
	for width := 1; ; width++ {
		if _, ok := tryPack(width, n, bits, extra); ok {
			return width
		}
	}
}

func (p part) get(s []uint64) uint32 { return uint32(s[p.word] >> p.shift & p.mask) }

func (p part) set(s []uint64, value uint32) {
	s[p.word] = s[p.word]&^(p.mask<<p.shift) | uint64(value)<<p.shift
}

// place sets part k, or panics with an overflowError.
func (p *packing) place(s []uint64, k int, value uint32) {
	if !p.parts[k].fits(value) {
		panic(overflowError{part: k, width: p.width})
	}
	p.parts[k].set(s, value)
}

// fits reports whether the part can hold the value.
func (p part) fits(value uint32) bool { return uint64(value) <= p.mask }
