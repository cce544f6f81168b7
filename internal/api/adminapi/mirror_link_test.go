package adminapi

import "testing"

func TestSelectorLeavesOutLocalTopics(t *testing.T) {
	selects, err := (&MirrorLink{}).Selector()
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]bool{"orders": true, "_schemas": true, "__consumer_offsets": false, ApplyTopic: false} {
		if got := selects(topic); got != want {
			t.Errorf("%s is mirrored: got %t, want %t", topic, got, want)
		}
	}
}
