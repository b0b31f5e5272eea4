// Package admission keeps the work that a cluster cannot do yet at the member that was called, where
// giving up is free. Its aims are, in this order: to serve a load that the cluster can bear as well
// as without any control, to stay simple, and to keep serving under overload.
//
// A [Queue] decides which call goes next. Commands, queries and httpapi.Client each have one.
//
//  1. Calls go in the order of their arrival.
//  2. A call is passed over if less time remains than the mean latency. If the queue is so long that
//     a like call would be late even if it arrived now, it also needs a margin: safetyDeviations and
//     transitTime. That would otherwise fail a pool of workers, whose queue is long but does not grow.
//  3. Some callers state no deadline, and just hang up. If one does so after its call has left, its
//     wait is presumed to be the timeout of all such callers, for as long again. Until then, the
//     presumption can only get shorter, so passing over never keeps itself going.
//
// A [Window] decides how many commands a member may have out: enough for the path through an idle
// cluster, and for a delay in queues that keeps the bottleneck busy.
//
//  4. The path is that to the farthest member, so a dead peer does not change it. Its round trips
//     count jitterFactor times, and it has fsyncsOnPath. What load adds to an fsync does not count.
//  5. The delay is minDelay plus the time that calls with a deadline wait here, up to half of their
//     timeout and to maxDelay. So the member whose calls wait longest gains on the others.
//  6. A member may have out as many commands as Apply takes in the path and its part of the delay,
//     and always minCommands. That is an equal part of minDelay, and of the rest the fraction that
//     its commands have of those recently applied.
//  7. It may have out Limits.MinWindow bytes, or what it completes in a period of the path and the
//     delay, plus spareBytes. If all responses of two periods in a row were later than a period, only
//     the latter counts, until commands no longer wait. A pause spoils just one period. A member
//     always keeps its part of what slowestLink carries in minDelay.
//
// The reason for each constant stands beside it. None depends on the leader timeout.
package admission
