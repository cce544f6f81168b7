package host

import (
	"slices"
	"testing"
)

type plainTasks struct{ Tasks }

func (plainTasks) Yield() {}

type wakeCount struct {
	Waiter
	wakes int
}

func (w *wakeCount) Wake() { w.wakes++ }

func TestTriggersFireOnce(t *testing.T) {
	var set Triggers
	var owner wakeCount
	set.Notify(&owner)
	first, second := NewWatchers(plainTasks{}), NewWatchers(plainTasks{})
	wantFired := func(source *Watchers, wakes int, want ...int) {
		t.Helper()
		source.Wake()
		var got []int
		for _, fired := range set.Take(nil) {
			got = append(got, fired.Value.(int))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) || owner.wakes != wakes {
			t.Errorf("got triggers %v and %d wake-ups in all, want %v and %d", got, owner.wakes, want, wakes)
		}
	}
	triggers := make([]Trigger, 5)
	for i := range triggers {
		triggers[i] = Trigger{Set: &set, Value: i}
		first.Arm(&triggers[i])
		first.Arm(&triggers[i])
	}
	triggers[0].Disarm()
	second.Arm(&triggers[4])
	wantFired(first, 1, 1, 2, 3)
	wantFired(first, 1)
	wantFired(second, 2, 4)
	set.Notify(nil)
	first.Arm(&triggers[1])
	triggers[2].Disarm()
	wantFired(first, 2, 1)
}
