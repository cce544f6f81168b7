package group

import (
	"slices"
	"time"

	"millrace/node/group/kind"
)

// kindTimers implements kind.Timers for one group. Each kind has a range of timer kinds, from timerOfKind on.
type kindTimers struct {
	timers *timers
	group  kindID
}

func (t kindTimers) key(timer kind.Timer, member string) timerKey {
	first := timerOfKind + timerKind(slices.Index(kinds[:], t.group.kind)*int(kind.TimerTypes))
	return timerKey{first + timerKind(timer), t.group.id, member}
}

func (t kindTimers) Start(timer kind.Timer, member string, d time.Duration) {
	t.timers.start(t.key(timer, member), d)
}

func (t kindTimers) Cancel(timer kind.Timer, member string) { t.timers.cancel(t.key(timer, member)) }

func (t kindTimers) Left(timer kind.Timer, member string) (time.Duration, bool) {
	return t.timers.left(t.key(timer, member))
}

// ofKind is the inverse of kindTimers.key.
func (k timerKind) ofKind() (*kind.Kind, kind.Timer) {
	n := kind.Timer(k - timerOfKind)
	return kinds[n/kind.TimerTypes], n % kind.TimerTypes
}

// ofKindMember reports whether the timer removes a member of one of the kinds.
func (k timerKind) ofKindMember() bool {
	if k < timerOfKind {
		return false
	}
	_, timer := k.ofKind()
	return timer != kind.GroupTimer
}
