package intern

// A Cache is an open-addressing hash table from nonzero keys to numbers. A model checker uses it to
// remember the results of a function of numbered states, in its innermost loop. It evicts nothing:
// its owner calls Reset when it grows too large.
type Cache struct {
	keys   []uint64
	values []uint32
	used   int
}

// NewCache returns an empty Cache.
func NewCache() *Cache { return &Cache{keys: make([]uint64, 1<<8), values: make([]uint32, 1<<8)} }

// find returns the index of a key, or of the free slot for it.
func (c *Cache) find(key uint64) (at int, ok bool) {
	mask := len(c.keys) - 1
	for at = int(Mix(key)) & mask; ; at = (at + 1) & mask {
		switch c.keys[at] {
		case key:
			return at, true
		case 0:
			return at, false
		}
	}
}

// Get returns the value of a key, and reports whether the key is present.
func (c *Cache) Get(key uint64) (uint32, bool) {
	at, ok := c.find(key)
	return c.values[at], ok
}

// Put sets the value of a key.
func (c *Cache) Put(key uint64, value uint32) {
	if 3*c.used > 2*len(c.keys) {
		old := *c
		c.keys, c.values, c.used = make([]uint64, 2*len(c.keys)), make([]uint32, 2*len(c.keys)), 0
		for i, k := range old.keys {
			if k != 0 {
				c.Put(k, old.values[i])
			}
		}
	}
	at, ok := c.find(key)
	if !ok {
		c.used++
	}
	c.keys[at], c.values[at] = key, value
}

// Reset empties the cache.
func (c *Cache) Reset() {
	clear(c.keys)
	c.used = 0
}

// Mix is a bijective hash of 64-bit words: Stafford's variant 13, as in SplitMix64.
func Mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// PairKey returns a Cache key for two nodes and the numbers of their states. The key is never 0.
// Keys are distinct for nodes below 63 and states below 2^26.
func PairKey(node int, state uint32, otherNode int, otherState uint32) uint64 {
	return uint64(node+1)<<58 | uint64(otherNode)<<52 | uint64(state)<<26 | uint64(otherState)
}
