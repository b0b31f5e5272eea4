// Package admission keeps a cluster from working for callers who give up. It holds a command back
// only if work would be wasted: while nobody gives up and no deadline is near, all calls are served
// at the full rate, within the bounds on bytes.
//
// Giving up is free until a command is proposed, or a query runs. Until then a call waits in a
// [Queue] (queries, commands for the Window, and calls of httpapi.Client), or in the leader's queue,
// which a [Scheduler] orders. That one has the commands of all members, so no member needs a quota.
//
//  1. Calls go in the order of their arrival.
//  2. A call is passed over if less time remains than the mean latency. If the queue is so long that
//     a like call would be late even if it arrived now, it also needs a margin: safetyDeviations and
//     transitTime. That would otherwise fail a pool of workers, whose queue is long but does not grow.
//     The leader passes over commands only while callers give up, and goes by the least latency.
//     It asks for the margin only if more commands have been arriving than it serves.
//  3. A deadline is an upper bound. If many callers hang up earlier, or without one, their wait is
//     presumed of all calls at that member. A call that outlasts them is exempt, so a wrong
//     presumption delays it once, and cannot keep itself going.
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
package admission
