// Package linear checks histories for linearizability: whether one order of all operations explains
// every response and respects real time. A history holds the calls of clients, their responses and,
// optionally, the slots in which the cluster decided them.
//
// Record a history with a [Recorder] or load one with [ReadFile], pass it to [Check], and write
// Porcupine's visualization with [Visualize]. [Define] adds a model of your own.
//
// Check runs the independent checkers that fit the history's size, and they must agree:
//
//   - [Certificate] replays the decided slots. The order is given, so it takes linear time.
//   - [Porcupine] searches for an order and ignores slots. It is exponential at worst, and may give
//     up. Check then has it confirm the order of the slots.
//   - [BruteForce] tries all orders of a tiny history.
//
// A history without slots is partitioned by key, and checked by methods of rising cost, of which
// Porcupine is one. Package internal/slotless has those, and internal/datatypes has the models of
// other systems.
//
// The machines "bank" and "kv" are judged by models that share no code with packages bank and kv.
// The package does not import the protocol.
//
// To read the code, begin with history.go and check.go. Then certificate.go and whole.go check a
// history with slots, report.go prints the result, and visualize.go writes the page.
package linear
