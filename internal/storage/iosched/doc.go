// Package iosched shares a volume between the writes that acknowledgements wait for and other work (decisions 87, 88).
//
// Foreground writes never wait. They only report to the [Scheduler], which judges the volume by their latency.
// Background work asks for a [Grant] before each piece, and two limits apply to it:
//
//   - The window (window.go) limits what is in flight, to about what the volume completes in a few milliseconds. A
//     foreground write on a device with a queue waits for no more than that.
//   - The rate limit (throttle.go) exists only on a throttled volume, which is fast until its quota for an interval is
//     used, and then stops. It keeps all work together below that quota.
//
// The classes of background work share what is left by weight (class.go). The scheduler affects only when an operation
// starts, never whether its result is durable.
//
// The scheduler also finds out whether the writes of records have reached a limit of bytes or of operations
// (shortage.go). The WAL and the shards adapt their writes to that [Shortage] (decision 26).
//
// A scheduler from [NewLink] applies the same window to the requests that copy from one peer. It is judged by probes,
// which wait in the same network queues as replication and heartbeats.
package iosched
