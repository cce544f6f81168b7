package queue

import (
	"slices"
	"strings"
)

// Set is the queues of one partition. It is immutable, and nil is the empty set.
type Set struct {
	// queues ascend by group.
	queues []*Queue
	usage
}

func (s *Set) list() []*Queue {
	if s == nil {
		return nil
	}
	return s.queues
}

func (s *Set) find(group string) (int, bool) {
	return slices.BinarySearchFunc(s.list(), group, func(q *Queue, group string) int { return strings.Compare(q.Group, group) })
}

// Get returns the queue of a group, or nil.
func (s *Set) Get(group string) *Queue {
	if i, ok := s.find(group); ok {
		return s.queues[i]
	}
	return nil
}

// All visits the queues in the order of their groups: for group, q := range s.All.
func (s *Set) All(visit func(string, *Queue) bool) {
	for _, q := range s.list() {
		if !visit(q.Group, q) {
			return
		}
	}
}

// Len is the number of queues.
func (s *Set) Len() int { return len(s.list()) }

// Size estimates the encoded size in bytes.
func (s *Set) Size() int {
	if s == nil {
		return 0
	}
	return s.bytes
}

// Archiving is the number of offsets that wait for their dead letter, in all queues.
func (s *Set) Archiving() int64 {
	if s == nil {
		return 0
	}
	return s.archiving
}

// With returns the set in which q is the queue of a group; a nil q removes it. It returns s itself if that is so already.
func (s *Set) With(group string, q *Queue) *Set {
	i, found := s.find(group)
	var old *Queue
	rest := s.list()[i:]
	if found {
		old, rest = rest[0], rest[1:]
	}
	if old == q {
		return s
	}
	if q == nil && s.Len() == 1 {
		return nil
	}
	queues := append(make([]*Queue, 0, i+1+len(rest)), s.list()[:i]...)
	if q != nil {
		queues = append(queues, q)
	}
	was, is := old.usage(), q.usage()
	return &Set{append(queues, rest...), usage{s.Size() - was.bytes + is.bytes, s.Archiving() - was.archiving + is.archiving}}
}

// Map returns the set with each queue replaced by what f returns for it, which is not nil. It returns s itself if f
// changes none.
func (s *Set) Map(f func(*Queue) *Queue) *Set {
	queues := slices.Clone(s.list())
	for i, q := range queues {
		queues[i] = f(q)
	}
	if slices.Equal(queues, s.list()) {
		return s
	}
	return setOf(queues)
}

// NewSet returns the set of some queues, which belong to different groups. It keeps the slice.
func NewSet(queues []*Queue) *Set {
	slices.SortFunc(queues, func(a, b *Queue) int { return strings.Compare(a.Group, b.Group) })
	return setOf(queues)
}

func setOf(sorted []*Queue) *Set {
	if len(sorted) == 0 {
		return nil
	}
	s := &Set{queues: sorted}
	for _, q := range sorted {
		u := q.usage()
		s.bytes, s.archiving = s.bytes+u.bytes, s.archiving+u.archiving
	}
	return s
}
