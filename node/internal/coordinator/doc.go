// Package coordinator runs the coordinators of an internal topic: groups in __consumer_offsets, and
// transactions in __transaction_state. A coordinator's logic is a pure state machine in another package
// ([Machine]), which this package drives.
//
// # Components
//
//	Service     watches the topic: starts a task per partition, and stops them when the topic is deleted
//	Partitions  the partitions of one topic; routes requests by partition number
//	task        one partition. While this node leads it: replay, elect, step, append, settle, resign
//
// Every node has a task for each partition. The task rejects requests while another node leads the partition.
//
// # Lifecycle of a machine
//
//	New        this node became the partition's leader
//	Apply      each record and each marker in the partition
//	Elect      the machine starts serving requests
//	Step       a request arrived; the response is in this output or a later one
//	Reported   external work that the machine requested is complete
//	Follow     the cluster metadata changed
//	Expire     the machine's deadline was reached
//	Committed, Failed   the outcome of an append, in append order
//	Resign     leadership was lost; pending appends still get their outcome
//
// A node becomes leader when the first entry of its term is applied, so a replay sees everything that was
// ever acknowledged. Replay verifies what it reads: a machine that could not load everything never serves,
// and the task retries. Corrupt records without another replica are discarded in the log itself, at the
// operator's request (node/store, Options.PastDamage).
//
// Leadership ends with the leader epoch. It also ends as soon as the shard no longer has the partition,
// without waiting for an append to be rejected.
//
// A deposed leader may not know that it was deposed. Responses for which [Kind] requires it therefore wait
// until a quorum confirms the leadership (confirm.go).
//
// # Memory
//
// A machine charges each group or transactional id to the principal that created it ([Sized]). The task refuses a
// request before the machine sees it, so applying never refuses (budget.go). From feature level 14 the creator is the
// value of the record header "creator" (creator.go, decision 154).
//
// # External work
//
// A machine may need work other than appends, such as a marker in another partition or an ID from the
// catalog. The machine's wrapper runs that work in a separate task and passes the result to the [Report]
// given to New. The result arrives as Reported, in the machine's task. A report for a machine that has ended
// is dropped, so the next leader must request the work again.
package coordinator
