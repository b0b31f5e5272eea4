package flawdocs

const head = `# What breaks without each rule

Why does the protocol need each of its rules? A *flaw* is the TLA+ specification with one rule removed, or in some cases two or three related rules. The model
checker TLC then finds a *counterexample*: the shortest run that violates a property, such as the agreement of all nodes on each slot.

For example, the flaw Half takes half of the nodes, rounded down, for a quorum. In a cluster of three, N1 and N2 then each become leader alone, and decide
different commands in the same slot.

The flaws are defined in [Flaws.tla](../Flaws.tla), and this directory has a TLC configuration for each. Every flaw also has a *control*, which is the same
configuration with the rule in place. The control must pass, which shows that the missing rule causes the violation.

The first of these commands runs one flaw, and draws its counterexample. The second runs all flaws and controls.

` + "```" + `
check spec flaw-half
check spec --tier flaws
` + "```" + `

## The flaws

The name of a flaw links to its configuration, which tells the counterexample in a few sentences. Names such as S1 and B stand for
[bugs of the published design](../../docs/learn/published-design.md#the-repairs). The third column names the violated property, and links to
the run. The last column links to the same bug in the Go code.

In phase 1, a candidate collects promises and earlier votes. In phase 2 it leads, and asks for *votes*: a node votes by accepting a value for a slot. A leader
is *preempted* when a higher ballot replaces its own. Leader, Acceptor and Replica are [roles of a node](../../docs/glossary.md#roles).

| flaw | the removed rules | counterexample | in Go |
|---|---|---|---|
`

const halves = `
Some rules back each other up, so that removing only one of them breaks nothing. For example, the flaw S1 must remove both of its rules. Each
of these configurations removes only one rule of such a pair, and passes:

`

const tail = `
## Read a counterexample

A counterexample is drawn as a sequence diagram, with a column for each node. The lines below a step show what the step changed and sent. If a message is
sent but never arrives, it was lost or is still in flight.

| sign | meaning |
|---|---|
| ● | the node that takes the step |
| an arrow | a message that arrives in this step |
| x | a message that is lost |
| C | a crash, and the restart after it |
| (1,N2) | ballot 1 of the node N2 |
| c1#1 | the first command of the client c1 |
| c1#1 in (1,N2) | a vote for that command in that ballot |

## Add a flaw

1. Copy the handler into Flaws.tla, remove the rule from the copy, and state the rule in a comment above the copy.
2. Copy the configuration of a similar flaw, such as [Half.cfg](Half.cfg), and change the lines below its comment "the flaw". Add the configuration to
   [models.json](../models.json), and add a control unless an existing one matches.
3. Run ` + "`check spec --repin NAME`" + ` to record the result, and ` +
	"`go test ./checker/internal/flawdocs -ladders -only NAME -update`" + ` to draw the counterexample. That test also
   generates this page, as ` + "`make docs`" + ` does.
`
