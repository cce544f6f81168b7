package store

import (
	"reflect"
	"testing"

	"millrace/internal/base/ordered"
)

func TestViewUpdateCarriesOnlyChanges(t *testing.T) {
	var before sharedView
	for i := range 100 {
		before.brokers = before.brokers.Set(ordered.Int(i), peerState{})
		before.leaders = before.leaders.Set(ordered.Int(i), &announcement{Shard: uint64(i), Node: 1, Term: 1})
	}
	stalled := peerState{leaving: true, full: true, disk: DiskCondition{Stalled: true, Withdrawn: true, Detail: "a write hangs"}}
	elected := &announcement{Shard: 7, Node: 2, Term: 2, InSync: []int32{2, 3}, sequence: 9}
	after := sharedView{
		brokers: before.brokers.Delete(4).Set(5, stalled),
		leaders: before.leaders.Set(7, elected).Set(8, &announcement{Node: -1, Term: 1}),
	}
	update := diffViews(before, after)
	update.base, update.version = 3, 4
	message := update.encode()
	want := &viewUpdate{
		from: 1, base: 3, version: 4, brokers: []brokerUpdate{{node: 4}, {5, true, stalled}},
		leaders: []*announcement{elected, {Shard: 8, Node: 1, Term: 1, Offline: true}},
	}
	if got, err := decodeViewUpdate(1, message); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for n := range message {
		if got, err := decodeViewUpdate(1, message[:n]); err == nil {
			t.Errorf("the first %d bytes: got %+v, want an error", n, got)
		}
	}
}
