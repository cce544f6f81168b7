package health

import (
	"strings"
	"testing"
)

func TestExamplesPreferTheTopicsOfUsers(t *testing.T) {
	for topics, want := range map[string]string{
		"orders":                         "orders-0 orders-1 orders-2 orders-3 orders-4",
		"__internal orders a-b":          "__internal-0 __internal-1 __internal-2 orders-0 a-b-0",
		"__consumer_offsets a b c d e f": "a-0 b-0 c-0 d-0 e-0",
		"A __consumer_offsets":           "A-0 A-1 A-2 A-3 A-4",
	} {
		var list []Problem
		for topic := range strings.FieldsSeq(topics) {
			for i := range 50 {
				TopicPartition{topic, i}.AddTo(&list, offline)
			}
		}
		if got := strings.Join(list[0].Examples, " "); got != want {
			t.Errorf("%s: got the examples %s, want %s", topics, got, want)
		}
	}
}
