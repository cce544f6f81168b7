// Package diskwatch observes the operations of a host.Disk, to detect a disk that hangs or is slow (decision 25).
//
// [Wrap] reports the beginning and the end of every operation to an [Observer]. [Tracker] is the observer that keeps
// the pending operations and the latency of durable writes. Neither allocates for a read or a write. Package store
// decides what the measurements mean.
//
// sendfile(2) reads a file without calling its methods. A connection that implements [Sender] reports such reads with
// [BeginRead]. Any other connection may depend on its host's own file type, and gets unwrapped files from [PartsFor].
package diskwatch
