// Package admission keeps a cluster from working for callers who give up. It holds a command back
// only if work would be wasted: while nobody gives up and no deadline is near, all calls are served
// at the full rate, within the bounds on bytes.
//
// Giving up is free until a command is proposed, or a query runs. Until then a call waits in a
// [Queue] (queries, commands for the Window, and calls of httpapi.Client), or in the leader's queue,
// which a [Scheduler] orders. That one has the commands of all members, so no member needs a quota.
//
// # Model
//
// A command passes the links, the leader's queue, and the state machine. Only the queue can reorder
// or drop it. So the other two stages get just enough work to stay busy, and the surplus waits in
// queues. By Little's law, enough is a stage's rate times the delay that it must bridge. One such
// delay is the path: the round trips and fsyncs of a command in an idle cluster, with a margin.
//
// There are three controls:
//
//   - The window (rules 7 and 8) measures the bytes per second that a member completes, and the round
//     trip of pings behind its data. It limits the member's bytes in flight to that rate times the
//     path plus targetDelay. The rate is the window divided by the latency, so each period scales the
//     window by the wanted latency over the actual one. On a full link the rate cannot grow, and the
//     window settles where the link queues about targetDelay. The path leaves out what load adds to
//     it; otherwise a queue would justify a larger window, and so a longer queue.
//   - The lookahead (rule 6) measures the seconds of Apply for each command. It limits the commands
//     that are proposed but not yet applied. A command's cost does not depend on that limit, so there
//     is no loop that could oscillate. The estimate only lags when the costs change.
//   - The order (rules 1 to 5) measures the seconds from leaving a queue to the response, and how long
//     callers wait. It chooses which call leaves next. One that would be late is passed over: it moves
//     behind all others, where it usually times out without having cost anything. Nothing idles while
//     a call waits, so under overload the waits settle just below the timeout, and the surplus fails.
//
// The order feeds back on itself: a call that is passed over gives up, which is the sign of overload.
// Rules 2 and 3 damp that loop, and all evidence expires. It can still last if the latency stays near
// the deadline; see docs/reference/defects.md.
//
// # Rules
//
//  1. Calls go in the order of their arrival.
//  2. A call is passed over if less time remains than the mean latency. If the queue is so long that
//     a like call would be late even if it arrived now, it also needs a margin: safetyDeviations and
//     transitTime. That would otherwise fail a pool of workers, whose queue is long but does not grow.
//     The leader passes over commands only while callers give up, and goes by the least latency.
//     It asks for the margin only if more commands have been arriving than it serves.
//  3. Callers often hang up before their deadline, or state none. If many do, the member presumes
//     that its other calls will wait only as long. A call is exempt once it has outlasted nearly all of
//     them, or most of them and half of its stated timeout. So a wrong presumption delays it only once.
//  4. At the leader, commands whose deadline is near share the time with older ones that can wait.
//     While callers give up, the members take turns too.
//  5. A member with few commands may overtake a longQueue of others, for a small share of the time.
//  6. While its state machine has a backlog, or callers give up, the leader proposes only as many
//     commands as keep Apply busy at the lowest recent cost. If a call is at risk, the proposed work
//     is at most a part of its timeout. A sudden burst, whose cost is unknown, goes in growing rounds.
//
// Nothing can be reordered on a link, so a [Window] bounds the bytes that each member has out.
//
//  7. The path is that to the farthest member, so a dead peer does not change it. Its round trips
//     count jitterFactor times, and it has fsyncsOnPath. What load adds to an fsync does not count.
//  8. A member may have out Limits.MinWindow bytes, or what it completes in a period of the path and
//     targetDelay, plus spareBytes. Only the latter counts if links have made all responses of two
//     periods late, or queue up commands whose callers give up. Without such waste, the commands that
//     wait for the state machine are added, and the window reopens when the links are clear. A member
//     keeps a share of what is on the links or waits at the leader, and its small commands a share
//     of its window.
//
// The reason for each constant stands beside it.
//
// The rules are frozen, because they interact: a change that helps one workload tends to harm another.
// Prefer stating a limit in the manual. If one must change, first add the workload that needs it to
// the table of package loadtest, and add no rule without deleting one.
package admission
