package batch

// In protocol 2 the nth session has the ID base + (seed + n*stride) mod 2^52. The stride is odd, so
// IDs do not repeat within 2^52 sessions. Protocol 1 uses the IDs below clientBase. Client IDs are
// below 2^53, so JSON parsers that use floating point read them exactly.
const (
	clientBase = 1 << 52
	memberBase = 1 << 62

	idMask        = 1<<52 - 1
	stride        = 0x9e3779b97f4a7 // 2^52 divided by the golden ratio, which scatters successive IDs
	inverseStride = 0xef733ae3e7317 // stride * inverseStride = 1 mod 2^52
)

// sessionID returns the ID of the nth session in protocol 2.
func sessionID(seed, n uint64, member bool) uint64 {
	offset := (seed + n*stride) & idMask
	if member {
		return memberBase | offset
	}
	return clientBase | offset
}

// sessionNumber is the inverse of sessionID. An ID of protocol 1 is its own number.
func sessionNumber(seed, id uint64) uint64 {
	if base := id &^ idMask; base != clientBase && base != memberBase {
		return id
	}
	return (id - seed) * inverseStride & idMask
}
