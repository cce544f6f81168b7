package coordinator

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// Partitions holds the coordinators of one topic, by partition. Their number does not grow with the topic,
// because keys would then map to partitions other than those that store them.
type Partitions[Q, A any] struct {
	topic   catalog.ID
	tasks   host.Tasks
	refusal func(Q, wire.ErrorCode) A
	list    []*partition[Q, A]
}

// partition is where the requests of one coordinator are put.
type partition[Q, A any] struct {
	task  *task[Q, A] // only for PeekMachine
	inbox *host.Queue[arrival[Q, A]]
	ended *host.Future[struct{}]
	// waiter is the waiter of the partition's task, led what the service has last seen of its leadership.
	waiter host.Waiter
	led    bool
}

// arrival is a request with the future of its answer, or, without one, a report to the machine of this life.
type arrival[Q, A any] struct {
	request Q
	answer  *host.Future[A]
	report  any
	life    uint64
}

// Topic returns the topic's ID.
func (p *Partitions[Q, A]) Topic() catalog.ID { return p.topic }

// Len returns the number of partitions, or 0 if the topic does not exist.
func (p *Partitions[Q, A]) Len() int { return len(p.list) }

// Ask sends a request to the coordinator of a partition.
func (p *Partitions[Q, A]) Ask(index int32, request Q) *host.Future[A] {
	answer := host.NewFuture[A](p.tasks)
	if !p.list[index].inbox.Put(arrival[Q, A]{request: request, answer: answer}) {
		return host.Done(p.tasks, p.refusal(request, wire.ErrCoordinatorNotAvailable))
	}
	return answer
}

// end ends the coordinators. Requests that wait for the log have no answer then.
func (p *Partitions[Q, A]) end() {
	for _, one := range p.list {
		one.inbox.Close()
	}
	for _, one := range p.list {
		one.ended.Get()
	}
}

// PeekMachine returns the latest state machine of a partition, which may have resigned, or nil. It belongs to the
// partition's task, so only a simulator that has suspended all tasks may read it.
func (p *Partitions[Q, A]) PeekMachine(index int) Machine[Q, A] { return p.list[index].task.machine }
