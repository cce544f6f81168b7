package mirror

import (
	"maps"
	"slices"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/node/config"
	"millrace/node/internal/mirror/source"
)

func TestGroupOverrides(t *testing.T) {
	got := groupOverrides(config.Layers{}, []source.Config{
		{Name: "share.isolation.level", Value: "read_committed", Override: true},
		{Name: "share.delivery.count.limit", Value: "9"},
		{Name: "share.record.lock.duration.ms", Value: "1000"}, // below the minimum here
		{Name: "share.heartbeat.interval.ms", Value: "6000"},
	})
	want := config.Map{"share.isolation.level": "read_committed", "share.delivery.count.limit": "9"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestGroupSettingKey(t *testing.T) {
	for _, id := range []string{"workers", `a "b" of group c`, "\xff\n"} {
		got, name, ok := parseGroupSettingKey(groupSettingKey(id, config.ShareOrder))
		if !ok || got != id || name != config.ShareOrder {
			t.Errorf("got %q, %q and %t, want %q and %q", got, name, ok, id, config.ShareOrder)
		}
	}
	if id, _, ok := parseGroupSettingKey(`user "config"`); ok {
		t.Errorf("a user's key: got the group %q, want none", id)
	}
}

func TestObservedGrants(t *testing.T) {
	got := observedGrants("g", []string{"own", "secret"}, 100, []adminapi.QueueTotals{
		{Group: "g", Topic: "secret", Hold: &adminapi.QueueHold{Bytes: 100}, CopiesDenied: true},
		{Group: "other", Topic: "own", Hold: &adminapi.QueueHold{Bytes: 100}, CopiesDenied: true},
	})
	if want := map[string]int64{"own": 100, "secret": 0}; !maps.Equal(got.Hold.Topics, want) {
		t.Errorf("got the hold %v, want %v", got.Hold.Topics, want)
	}
	if want := []string{"own"}; !slices.Equal(got.Copies.Topics, want) {
		t.Errorf("got copies for %v, want %v", got.Copies.Topics, want)
	}
}
