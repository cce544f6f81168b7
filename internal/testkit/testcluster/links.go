package testcluster

import (
	"slices"
	"sync"
)

// clients stands for all clients as an end of a link.
const clients int32 = 0

// links knows who reaches whom, and all open connections of the brokers.
type links struct {
	mu sync.Mutex
	// side and isolated are indexed by broker id.
	side     [maxNodes + 1]int
	isolated [maxNodes + 1]bool
	// changed is closed and replaced when either changes.
	changed chan struct{}
	// conns includes those that are closed but whose link is cut, so that the other end does not know yet.
	conns map[*conn]struct{}
}

func newLinks() *links { return &links{changed: make(chan struct{}), conns: map[*conn]struct{}{}} }

func (l *links) upLocked(a, b int32) bool {
	return a == b || (!l.isolated[a] && !l.isolated[b] && (a == clients || b == clients || l.side[a] == l.side[b]))
}

// up reports whether a link works. The channel is closed when that may have changed.
func (l *links) up(a, b int32) (bool, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.upLocked(a, b), l.changed
}

func (l *links) isIsolated(id int32) bool {
	up, _ := l.up(id, clients)
	return !up
}

// change modifies side and isolated.
func (l *links) change(modify func()) {
	l.mu.Lock()
	modify()
	close(l.changed)
	l.changed = make(chan struct{})
	l.mu.Unlock()
	for _, c := range l.list() {
		l.release(c)
	}
}

func (l *links) heal() {
	l.change(func() {
		clear(l.side[:])
		clear(l.isolated[:])
	})
}

func (l *links) add(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = struct{}{}
}

func (l *links) list() []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]*conn, 0, len(l.conns))
	for c := range l.conns {
		list = append(list, c)
	}
	return list
}

// of returns the connections of a broker.
func (l *links) of(id int32) []*conn {
	return slices.DeleteFunc(l.list(), func(c *conn) bool { return c.local != id })
}

// release lets the other end learn that a connection is closed, if it is and its link works.
func (l *links) release(c *conn) {
	l.mu.Lock()
	_, open := l.conns[c]
	due := open && c.isClosed() && l.upLocked(c.local, c.remote)
	if due {
		delete(l.conns, c)
	}
	l.mu.Unlock()
	if due {
		c.closeBelow()
	}
}
