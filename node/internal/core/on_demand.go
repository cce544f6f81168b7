package core

import (
	"math"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// OnDemand holds the tasks of a feature that most clusters never use. Until it is used, it runs nothing.
type OnDemand struct {
	broker *Broker
	group  *tasks.Group
	used   *host.Counter
	// started belongs to the task that calls Feature.Reconciled.
	started bool
}

// NewOnDemand is for Feature.Init. The broker stops the tasks.
func NewOnDemand(b *Broker) *OnDemand {
	o := &OnDemand{broker: b, group: tasks.NewGroup(b.Host), used: host.NewCounter(b.Host.Tasks)}
	b.onDemand = append(b.onDemand, o)
	return o
}

// Tasks returns the group in which the feature runs its tasks.
func (o *OnDemand) Tasks() *tasks.Group {
	o.used.Add(1)
	return o.group
}

// Start runs the feature's main task once all features have started. It is for Feature.Reconciled, and only its first call counts.
func (o *OnDemand) Start(name string, run func()) {
	if o.started {
		return
	}
	o.started = true
	o.Tasks().Go(name, func() {
		if _, ok := tasks.Await(o.group, o.broker.started, math.MaxInt64); ok {
			run()
		}
	})
}

// BrokerStarted reports whether all features have started. Before that, Feature.Reconciled must not use Broker.Store.
func (o *OnDemand) BrokerStarted() bool {
	_, started := o.broker.started.Try()
	return started
}

// Used reports whether Tasks or Start was called.
func (o *OnDemand) Used() bool { return o.used.Peek() > 0 }

// stopOnDemand tells the tasks to end. Only once the data directory is closed can no further one start, and none of them blocks.
func (b *Broker) stopOnDemand(closed bool) {
	for _, o := range b.onDemand {
		if !o.Used() {
			continue
		}
		o.group.Stop()
		if closed {
			o.group.Wait()
		}
	}
}

// OnDemandJobs returns a function that, like Tasks, marks the feature as used, and returns its table of jobs.
func OnDemandJobs[T any](o *OnDemand) func() *tasks.Jobs[T] {
	jobs := tasks.NewJobs[T](o.group)
	return func() *tasks.Jobs[T] {
		o.Tasks()
		return jobs
	}
}
