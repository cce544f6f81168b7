package admin

import (
	"testing"

	"millrace/internal/api/adminapi"
)

func TestMissingReportsMakeReadersUnknown(t *testing.T) {
	type answer = reply[*adminapi.ReadersReport]
	of := func(answered ...int) answer {
		return answer{value: &adminapi.ReadersReport{Coordinators: 2, Answered: answered}}
	}
	silent := answer{err: errNoResponse}
	for _, c := range []struct {
		first, second answer
		want          string
	}{
		{of(0), of(1), ""},
		{of(0), of(0), "unknown readers: groups, since 1 of 2 partitions of __consumer_offsets have no available coordinator"},
		{of(0, 1), silent, "unknown readers: mirrors, since broker 2 did not respond"},
		{of(0, 1), answer{value: &adminapi.ReadersReport{MirrorsUnseen: []string{"t"}}}, "unknown readers: mirrors, since a broker of the topic is down or has just started"},
		{silent, silent, "unknown readers: all, since no broker responded"},
		{of(0, 1), answer{value: &adminapi.ReadersReport{Filtered: true}}, "unknown readers: groups that you are not authorized to describe"},
		{of(0, 1), answer{value: &adminapi.ReadersReport{Denied: []string{"t"}}}, "unknown readers: all, since you are not authorized to describe the topic"},
	} {
		all := readerSet{"t": {}}
		all.merge([]int32{1, 2}, map[int32]answer{1: c.first, 2: c.second})
		if got := all["t"].Sentence(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestPartitionsWithoutAnEndAreNotEmptied(t *testing.T) {
	ends, err := LogEnds{{"t", 0}: {Offset: 7}}.known(map[string][]int32{"t": {0, 1}})
	if len(ends) != 1 || ends[TopicPartition{"t", 0}].Offset != 7 || err == nil {
		t.Errorf("got %v, %v, want offset 7 of partition 0, and an error for partition 1", ends, err)
	}
}
