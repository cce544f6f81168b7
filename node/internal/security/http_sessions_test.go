package security

import (
	"encoding/json"
	"testing"
)

func TestUnknownGroupsOfSessions(t *testing.T) {
	for _, c := range []struct {
		payload string
		groups  []string
		unknown bool
	}{
		{`{"s":0,"g":true}`, []string{"a"}, true}, {`{"s":4,"g":false}`, nil, false},
		{`{"s":0}`, nil, true}, {`{"s":4}`, nil, true}, {`{"s":4}`, []string{"a"}, false}, {`{"s":2}`, nil, false},
	} {
		var s session
		if err := json.Unmarshal([]byte(c.payload), &s); err != nil {
			t.Fatal(err)
		}
		if got := s.groupsUnknown(c.groups); got != c.unknown {
			t.Errorf("%s with the groups %v: got unknown=%t, want %t", c.payload, c.groups, got, c.unknown)
		}
	}
}
