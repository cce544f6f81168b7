// Package share is what the leader of a partition knows of share groups (KIP-932) beyond the replicated state in
// package queue: share sessions, lock deadlines, redelivery back-off and the writes in flight
// (decisions 30, 58 and 69). It is pure: callers pass in the time and the applied state, and propose the actions that
// it returns. Package shares runs it.
//
// # Decisions and writes
//
// A [Queue] decides on the applied state only. A decision that changes that state is a [Write], whose offsets are busy until
// [Queue.Complete]: they are neither delivered nor acknowledged, and their locks do not expire. An offset therefore has at most
// one write in flight, and a failed write needs no undo.
//
// A delivery has three steps. [Queue.Pick] plans the offsets, ascending. The caller reads them, and notes in a [Read] what must
// not be delivered. [Queue.Take] returns the write that locks the rest. Records go to the client only after that write is applied,
// so a new leader knows every delivery.
//
// # Locks
//
// Holder and delivery count are replicated, and so are the locks and delays that workers have chosen (chosen.go). A new
// leader continues those by its wall clock. It gives each other lock a full duration, and each other released record
// its full back-off. It cannot know whether the holder ever received the record, so the end of an inherited
// lock never archives it.
//
// share.partition.max.record.locks counts locked records, not the distance from the first unfinished record to the last. A record
// that is held or delayed does not stop its partition.
//
// # Waiting records
//
// The schedule has the due time of every available offset, in the leader's memory only. A new leader builds it from the
// replicated ranges, and learns timestamps again as fetches read the log. A timestamp is compared with the wall clock at
// each delivery, so a wrong due time cannot make a record early.
//
// # Order by key
//
// In an ordered queue a record also waits for the unfinished records of its key before it, and for a locked one after it. That is one
// more flag in the schedule. The keys are in the leader's memory only (keyOrder): a plan names offsets whose keys the caller reads for
// [Queue.Learn], strictly in the order of the log, and nothing after them is delivered. While a record with an unknown key is locked,
// nothing at all is.
//
//	a record becomes           by                                               the index learns of it in
//	locked                     a take                                           nothing changes: it is the first of its key
//	                           an earlier leader, or before order was set       Learn
//	available                  a release, an expired lock, an unsent response   Complete
//	                           a replay                                         Replayed, which discards the index
//	finished                   an acknowledgement, the limit, a gap             Complete
//	                           its dead letter                                  Update
//	                           the log start                                    Update, or Reconcile behind a dead letter
//	                           a mirror's failover                              Reconcile, which discards the index
//
// A new leader, a reset and a change of the config also begin with an empty index.
//
// Ready keys take turns (key_turns.go). An index stays within its part of the broker's budget (key_memory.go).
//
// # The size of a fetch
//
// A session's [Pace] limits its fetches. Each lock refers to the [Load] that it came with, and reports its end there.
//
// # The delivery limit
//
// As in Kafka, from half of share.delivery.count.limit on, records that were first delivered together come back in parts that
// halve with each delivery, and the last delivery is alone. A record that crashes its consumer takes no others with it.
package share
