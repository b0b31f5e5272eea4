package shrink

import "multipaxos/checker/model"

// Bounds returns the models in which 'check dev shortest' looks for the shortest failing run: one
// node with one or two clients, and two nodes. They allow every kind of event and one crash. As in
// a simulated run, a client waits for its response before it calls again.
func Bounds() map[string]*model.Config {
	bounds := map[string]*model.Config{
		"one": {Nodes: []model.Address{1}, Clients: []string{"c1"}, MaxSeq: 2,
			Heartbeats: true, MaxBallot: []int{2}},
		"clients": {Nodes: []model.Address{1}, Clients: []string{"c1", "c2"}, MaxSeq: 1,
			Heartbeats: true, MaxBallot: []int{2}},
		"two": {Nodes: []model.Address{1, 2}, Clients: []string{"c1"}, MaxSeq: 1, MaxBallot: []int{1, 1}},
	}
	for _, c := range bounds {
		c.Callers, c.Candidates, c.Waits, c.Follow = []model.Address{1}, []model.Address{1}, true, true
		c.CheckpointEvery, c.Window, c.MaxSlot = 1, 1, 2
		c.MaxCrashes, c.MaxDisks, c.Founder = 1, 1, 1
		c.Start, c.IsBounded = "Init", true
		for client := range c.Clients {
			for seq := range c.MaxSeq {
				c.Commands = append(c.Commands, model.Command{ClientID: client + 1, Seq: seq + 1})
			}
		}
		for _, a := range model.Actions {
			c.Next = append(c.Next, a.Name)
		}
	}
	return bounds
}
