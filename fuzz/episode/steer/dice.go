package steer

import "math/rand/v2"

// Dice make the random choices of a generator. Stored inputs name their runs by seeds, so a
// generator must never change the number or the order of its draws.
type Dice struct {
	Random *rand.Rand
	source *rand.PCG
}

// NewDice returns dice with a seed, in stream 0.
func NewDice(seed uint64) Dice {
	source := rand.NewPCG(seed, 0)
	return Dice{Random: rand.New(source), source: source}
}

// Reseed begins another sequence of draws. Each stream of a seed has its own sequence.
func (d Dice) Reseed(seed, stream uint64) { d.source.Seed(seed, stream) }

// OneIn reports true once in n calls, on average.
func (d Dice) OneIn(n int) bool { return d.Random.IntN(n) == 0 }

// Chance reports true with a probability in percent.
func (d Dice) Chance(percent int) bool { return d.Random.IntN(100) < percent }

// OneOf returns a random element of a list. Repeat an element to make it more likely.
func OneOf[T any](d Dice, list ...T) T { return list[d.Random.IntN(len(list))] }

// A Choice picks one of the pending events that it is offered: the first, or a random one.
type Choice struct {
	IsRandom bool
	Offers   int // the number of offers so far
	Rank     int // the pick, if there was an offer
}

// Offer adds the event of this rank to the candidates.
func (c *Choice) Offer(d Dice, rank int) {
	c.Offers++
	if c.Offers == 1 || c.IsRandom && d.OneIn(c.Offers) { // reservoir sampling
		c.Rank = rank
	}
}
