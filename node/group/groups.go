package group

// groups holds the groups as their leader knows them. Other replicas have none. An id names at most one existing group.
type groups struct {
	*call
	elected  bool // whether the groups are led here
	journal  *journal
	history  *history
	classic  map[string]*classic
	consumer map[string]*consumerGroup
	kinds    kindTable
}

func newGroups(c *call, j *journal, h *history) *groups {
	return &groups{call: c, journal: j, history: h, classic: map[string]*classic{}, consumer: map[string]*consumerGroup{},
		kinds: kindTable{}}
}

// reset forgets all of them.
func (s *groups) reset() {
	clear(s.classic)
	clear(s.consumer)
	clear(s.kinds)
}

func (s *groups) count() int { return len(s.classic) + len(s.consumer) + len(s.kinds) }

func (s *groups) has(id string) bool {
	return s.classic[id] != nil || s.consumer[id] != nil || s.kinds.get(id) != nil
}

// create makes a classic group. Nothing is stored until it has something to store.
func (s *groups) create(id string) *classic {
	g := newClassic(id, s.now.WallMillis)
	s.classic[id] = g
	return g
}

// follow makes a group for each of these for which something is stored: a commit makes a group.
func (s *groups) follow(ids []string) {
	for _, id := range ids {
		if !s.has(id) && s.journal.image.knows(id) {
			s.create(id)
		}
	}
}

// forgetUnused drops a group that never had a generation and for which nothing is stored: made-up names must not fill the
// memory. One whose last offset was deleted stays until the next cleanup, so that it can be deleted, too.
func (s *groups) forgetUnused(g *classic) {
	if s.classic[g.id] == g && g.state == empty && g.generation == 0 && len(g.pending) == 0 && !g.emptied &&
		!s.journal.touches(g.id) && !s.journal.image.knows(g.id) {
		delete(s.classic, g.id)
		s.history.forget(g.id)
	}
}

// deleted drops the state of a classic group whose tombstone was applied. The group survives if a member
// joined after the deletion was requested.
func (s *groups) deleted(id string) {
	g := s.classic[id]
	if g == nil || g.state != empty || len(g.pending) > 0 || s.journal.storesGroup(id) {
		return
	}
	delete(s.classic, id)
	s.follow([]string{id})
}

// reader is a group with committed offsets whose subscriptions the coordinator always knows.
type reader interface {
	subscribed(topic string) bool
	empty() bool
	emptySince() int64
}

// reader returns the consumer group or streams group with this id, or nil.
func (s *groups) reader(id string) reader {
	if g := s.consumer[id]; g != nil {
		return g
	}
	if g := s.kinds.get(id); g != nil && g.committer() != nil {
		return g
	}
	return nil
}
