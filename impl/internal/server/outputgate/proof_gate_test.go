//go:build proof

package outputgate

//proof:object Gate
//proof:owned Gate.ownVotes

// tracksLog holds between the calls of a Gate.
func tracksLog(g *Gate) {
	holds("Only durable writes may be reported.", g != nil && reported <= durable && durable <= written)
	holds("The gate must note each write.", g.unsynced || durable == written)
	holds("The gate must remember a failed sync.", g.failed == damaged)
	holds("The gate must hold only votes that were written.", forall(func(i int) bool {
		return i < 0 || i >= len(g.ownVotes) || castAfter(g.ownVotes[i]) <= written
	}))
}
