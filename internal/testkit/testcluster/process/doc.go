// Package process lets a broker inside the calling program be paused and killed as if it were an operating system process.
//
// A [Process] lasts for one start of a broker. It wraps the parts of the broker's host interface:
//
//   - While it is paused, a task blocks when it would return from a wait or change the disk. It blocks on a channel, which
//     testing/synctest counts as durable.
//   - Goroutines cannot be killed. After [Process.Kill] the broker cannot change its disk or write to the log, and its owner closes
//     it. Its clock runs fast from then on, so that the timeouts of that shutdown take no noticeable time.
//
// The network is the owner's matter, which calls [Process.Proceed] around each operation.
package process
