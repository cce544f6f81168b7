package streamsgroup

import (
	"slices"

	"millrace/node/topology"
)

// role is what a member does with a task.
type role uint8

const (
	active role = iota
	standby
	warmup
)

// holding is a task in a role. epoch is the member epoch since which a member has an active task, and otherwise 0.
type holding struct {
	topology.Task
	role  role
	epoch int32
}

// tasks is an immutable list that is sorted by task and has each task once.
type tasks []holding

// sorted makes a tasks of any list. Of two roles of one task it keeps the first.
func sorted(list []holding) tasks {
	slices.SortStableFunc(list, func(a, b holding) int { return a.Compare(b.Task) })
	return slices.CompactFunc(list, func(a, b holding) bool { return a.Task == b.Task })
}

func (s tasks) find(task topology.Task) (holding, bool) {
	at, ok := slices.BinarySearchFunc(s, task, holding.Compare)
	if !ok {
		return holding{}, false
	}
	return s[at], true
}

// has reports whether the list has the task of h in the same role.
func (s tasks) has(h holding) bool {
	own, ok := s.find(h.Task)
	return ok && own.role == h.role
}

// sameTasks compares tasks and roles, but not epochs.
func (s tasks) sameTasks(other tasks) bool {
	return slices.EqualFunc(s, other, func(a, b holding) bool { return a.Task == b.Task && a.role == b.role })
}

// taskIDs is the shape in which most messages and records list the tasks of a subtopology.
type taskIDs = struct {
	SubtopologyId string
	Partitions    []int32
}

// byRole returns the holdings in lists of active, standby and warm-up tasks.
func byRole[T ~taskIDs](lists ...[]T) []holding {
	var out []holding
	for r, list := range lists {
		for _, t := range list {
			for _, p := range taskIDs(t).Partitions {
				out = append(out, holding{Subtopology: taskIDs(t).SubtopologyId, Partition: p, role: role(r)})
			}
		}
	}
	return out
}

// inRole lists the tasks that have one of the roles. The result is not nil.
func inRole[T ~taskIDs](s tasks, roles ...role) []T {
	out := []T{}
	for _, h := range s {
		if !slices.Contains(roles, h.role) {
			continue
		}
		if n := len(out); n == 0 || taskIDs(out[n-1]).SubtopologyId != h.Subtopology {
			out = append(out, T(taskIDs{SubtopologyId: h.Subtopology}))
		}
		last := taskIDs(out[len(out)-1])
		last.Partitions = append(last.Partitions, h.Partition)
		out[len(out)-1] = T(last)
	}
	return out
}

func (s tasks) assignment() topology.Assignment {
	var a topology.Assignment
	for _, h := range s {
		if h.role == active {
			a.Active = append(a.Active, h.Task)
		} else {
			a.Standby = append(a.Standby, h.Task)
		}
	}
	return a
}

func fromAssignment(a topology.Assignment) tasks {
	var list []holding
	for _, t := range a.Active {
		list = append(list, holding{Task: t, role: active})
	}
	for _, t := range a.Standby {
		list = append(list, holding{Task: t, role: standby})
	}
	return sorted(list)
}
