package mirror

import (
	"reflect"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/partition/queue"
)

func TestFinishedRanges(t *testing.T) {
	type ranges = []adminapi.OffsetRange
	epoch := queue.Epoch{Offset: 5}
	q := queue.Apply(nil, queue.Action{Kind: queue.Open, Epoch: epoch, Start: 10})
	q = queue.Apply(q, queue.Action{Kind: queue.Resolve, Epoch: epoch, Spans: []queue.Span{
		{First: 11, End: 13, State: queue.Acknowledged},
		{First: 13, End: 14, State: queue.Archived, Cause: queue.Rejected},
		{First: 14, End: 15, State: queue.Archiving, Cause: queue.Rejected},
		{First: 16, End: 20, State: queue.Acknowledged},
	}})
	for name, test := range map[string]struct {
		queue *queue.Queue
		epoch queue.Epoch
		from  int64
		limit int
		want  adminapi.MirrorQueue
	}{
		"all":             {q, epoch, 0, 9, adminapi.MirrorQueue{Start: 10, Finished: ranges{{First: 11, End: 14}, {First: 16, End: 20}}}},
		"first page":      {q, epoch, 0, 1, adminapi.MirrorQueue{Start: 10, Finished: ranges{{First: 11, End: 14}}, More: true}},
		"second page":     {q, epoch, 14, 1, adminapi.MirrorQueue{Start: 10, Finished: ranges{{First: 16, End: 20}}}},
		"a pending reset": {q, queue.Epoch{Offset: 6}, 0, 9, adminapi.MirrorQueue{Start: -1}},
		"never opened":    {nil, epoch, 0, 9, adminapi.MirrorQueue{Start: -1}},
	} {
		if got := finishedRanges(test.queue, test.epoch, test.from, test.limit); !reflect.DeepEqual(*got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, *got, test.want)
		}
	}
}

func TestCarryStepOf(t *testing.T) {
	empty := &sourceQueue{group: "g"}
	some := &sourceQueue{group: "g", finished: []adminapi.OffsetRange{{First: 1, End: 5}}}
	carried := func(digest int64) map[string]int64 { return map[string]int64{carriedPrefix + some.key(): digest} }
	for name, test := range map[string]struct {
		queue  *sourceQueue
		starts map[string]int64
		want   carryStep
	}{
		"nothing is finished":         {empty, nil, carryNothing},
		"first attempt":               {some, nil, carryRanges},
		"already carried":             {some, carried(some.digest()), carryNothing},
		"an interrupted attempt":      {some, carried(carryBegun), carryAfterReset},
		"the source has replayed all": {empty, carried(some.digest()), carryAfterReset},
	} {
		if got := carryStepOf(test.queue, test.starts); got != test.want {
			t.Errorf("%s: got step %d, want %d", name, got, test.want)
		}
	}
}

func TestRepeatsOf(t *testing.T) {
	for _, test := range []struct {
		start, end, finished int64
		want                 repeatedJobs
	}{
		{10, 10, -1, repeatedJobs{}},
		{10, 30, -1, repeatedJobs{possible: 20}},
		{10, 30, 0, repeatedJobs{}},
		{10, 30, 19, repeatedJobs{certain: 19}},
		{10, 30, 25, repeatedJobs{certain: 20}}, // the rest was not copied
		{40, 30, -1, repeatedJobs{}},
	} {
		if got := repeatsOf(test.start, test.end, test.finished); got != test.want {
			t.Errorf("%+v: got %+v, want %+v", test, got, test.want)
		}
	}
}

func TestParseShareKey(t *testing.T) {
	id, name := catalog.ID{7}, `a "b" c`
	key := shareKey(name, group.SourceOffset{TopicID: id, Partition: 3})
	if topic, index, got, ok := parseShareKey(key); !ok || topic != id.String() || index != 3 || got != name {
		t.Errorf("%s: got %s, %d, %q and %v, want its parts", key, topic, index, got, ok)
	}
	if topic, _, _, ok := parseShareKey(carriedPrefix + key); ok {
		t.Errorf("got topic %s for the entry of carried ranges, want no key", topic)
	}
}
