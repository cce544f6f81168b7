package host

import "slices"

// indexedWaiters is the size from which a waiterSet has an index. Searching a shorter list is cheaper than a map.
const indexedWaiters = 64

// waiterSet is a multiset of waiters in which a removal takes constant time, because thousands of fetches may wait
// for one event.
type waiterSet struct {
	list []Waiter
	// index is nil while the set is small. With an index, list has each waiter once.
	index map[Waiter]waiterEntry
}

// waiterEntry is a waiter's position in waiterSet.list, and how often it has been added.
type waiterEntry struct{ position, count int }

func (s *waiterSet) add(w Waiter) {
	if s.index == nil && len(s.list) < indexedWaiters {
		s.list = append(s.list, w)
		return
	}
	if s.index == nil {
		earlier := s.list
		s.list, s.index = nil, map[Waiter]waiterEntry{}
		for _, other := range earlier {
			s.add(other)
		}
	}
	entry, known := s.index[w]
	if !known {
		entry.position = len(s.list)
		s.list = append(s.list, w)
	}
	entry.count++
	s.index[w] = entry
}

func (s *waiterSet) remove(w Waiter) {
	if s.index == nil {
		if i := slices.Index(s.list, w); i >= 0 {
			s.list = slices.Delete(s.list, i, i+1)
		}
		return
	}
	entry, known := s.index[w]
	if !known {
		return
	}
	if entry.count > 1 {
		s.index[w] = waiterEntry{entry.position, entry.count - 1}
		return
	}
	last := len(s.list) - 1
	moved := s.list[last]
	s.list[entry.position] = moved
	s.index[moved] = waiterEntry{entry.position, s.index[moved].count}
	s.list = slices.Delete(s.list, last, last+1)
	delete(s.index, w)
	if last == 0 {
		*s = waiterSet{}
	}
}
