package core

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

const (
	// callProblems asks a broker for its own problems.
	callProblems = store.FirstCall + 92
	// ownProblemsTimeout is how long a health check waits for one broker's problems.
	ownProblemsTimeout = 2 * time.Second
)

// ownProblems is the response to callProblems.
type ownProblems struct {
	// Starting is set while the features cannot be asked yet.
	Starting bool
	Problems []health.Problem
}

func (b *Broker) problemsCall() LeaderCall[struct{}, ownProblems] {
	return NewLeaderCall(b, callProblems, func(*struct{}) ownProblems { return ownProblems{Problems: b.OwnProblems()} })
}

// ClusterProblems returns the features' problems that follow from the cluster metadata.
func (b *Broker) ClusterProblems(image *catalog.Image) (all []health.Problem) {
	for _, f := range b.registry.features {
		if f.Problems != nil {
			all = append(all, f.Problems(image)...)
		}
	}
	return all
}

// OwnProblems returns the features' problems that only this broker knows.
func (b *Broker) OwnProblems() (all []health.Problem) {
	image := b.Store.Catalog()
	for _, f := range b.registry.features {
		if f.OwnProblems != nil {
			all = append(all, f.OwnProblems(image)...)
		}
	}
	return all
}

// ProblemsOf returns the own problems of a broker. If it does not report them, checked is false, and the result has a problem
// that says so.
func (b *Broker) ProblemsOf(id int32) (all []health.Problem, checked bool) {
	own, err := b.requestProblems(id)
	subject, unknown := health.OnBroker(id), fmt.Sprintf("the state of broker %d is partly unknown: ", id)
	switch {
	case own.Starting:
		all = append(all, health.CheckFailed.Problem(subject, unknown+"it is still starting"))
	case err == nil:
		return own.Problems, true
	default:
		all = append(all, health.CheckFailed.Problem(subject, unknown+err.Error()))
	}
	return all, false
}

// requestProblems limits the wait for this broker too: its disk may hang before that is detected.
func (b *Broker) requestProblems(id int32) (ownProblems, error) {
	if id != b.Config.NodeID {
		return b.problemsCall().To(id, &struct{}{}, ownProblemsTimeout)
	}
	found := host.NewFuture[[]health.Problem](b.Host.Tasks)
	b.Host.Tasks.Go("node.problems", func() { found.Set(b.OwnProblems()) })
	problems, ok := found.GetUntil(b.Host.Clock.Now().Add(ownProblemsTimeout))
	if !ok {
		return ownProblems{}, errors.New("its own checks have timed out")
	}
	return ownProblems{Problems: problems}, nil
}

// RunningBrokers returns this broker and those that it can reach, by id.
func (b *Broker) RunningBrokers(image *catalog.Image) (ids []int32) {
	for _, r := range image.Brokers.All {
		if r.Node == b.Config.NodeID || b.Cluster.Alive(r.Node) {
			ids = append(ids, r.Node)
		}
	}
	return ids
}
