package hosted

import (
	"time"

	"millrace/node/host"
)

// preloadPause precedes each read of a preloader, so that a failover does not exhaust the disk's operations.
const preloadPause = 10 * time.Millisecond

// preloader reads the last blocks of a new leader's partitions in the background, one at a time.
type preloader struct {
	// waiting lists the partitions whose last block is yet to be read.
	waiting []*hostedPartition
	// busy is set while a task reads one. ended is set when the latest task has ended, and is nil before the first.
	busy  bool
	ended *host.Future[struct{}]
}

// AwaitPreload returns when no task of the partitions uses the disk any more.
func (s *Partitions) AwaitPreload() {
	if s.preload.ended != nil {
		s.preload.ended.Get()
	}
}

// startPreload makes a new leader read the last blocks that its partitions lack since the node started. A later stall
// of its disk then delays no append. If the other replicas are no majority, appends wait for this disk anyway.
func (s *Partitions) startPreload() {
	if quorum := s.replica.Quorum(); quorum.Peers < quorum.Majority {
		return
	}
	s.preload.waiting = nil
	for p := range s.all {
		if p.log.NeedsLastBlock() {
			s.preload.waiting = append(s.preload.waiting, p)
		}
	}
	s.preloadNext()
}

func (s *Partitions) preloadNext() {
	l := &s.preload
	for !l.busy && len(l.waiting) > 0 {
		log := l.waiting[0].log
		l.waiting[0], l.waiting = nil, l.waiting[1:]
		if !s.serving() || !log.NeedsLastBlock() {
			continue
		}
		read, ended := preloadedEvent{log, log.BeginLastBlock()}, host.NewFuture[struct{}](s.host.Tasks)
		l.busy, l.ended = true, ended
		s.host.Tasks.Go("shard preloader", func() {
			s.host.Clock.Sleep(preloadPause)
			read.block.Read()
			s.handle.inbox.Post(read.handle)
			ended.Set(struct{}{})
		})
	}
}

type preloadedEvent blockRead

func (e preloadedEvent) handle(s *Partitions) {
	s.preload.busy = false
	if s.failed() {
		return
	}
	if e.block.Err() == nil { // an error may be transient, so the first append reads again
		e.log.TakeLastBlock(e.block)
	}
	s.preloadNext()
}
