package shard

import "millrace/node/host"

// question is asked in the task of a shard, to which its partitions belong.
type question[T any] struct {
	ask    func(*replica) T
	answer *host.Future[T]
}

func (q *question[T]) handle(r *replica) { q.answer.Set(q.ask(r)) }

// ask asks a shard. false says that it has stopped; when it stops or fails later, the answer may never come.
func ask[T any](s *Shard, what func(*replica) T) (*host.Future[T], bool) {
	q := &question[T]{ask: what, answer: host.NewFuture[T](s.host.Tasks)}
	return q.answer, s.inbox.Post(q)
}
