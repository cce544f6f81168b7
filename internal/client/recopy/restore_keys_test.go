package recopy

import "testing"

func TestKeyOutcomes(t *testing.T) {
	compacted := keyRules{diverged: 10, compacted: true, tombstonesSince: 50}
	cleaned := keyRules{diverged: 10, compacted: true, byCompaction: true, tombstonesSince: 50}
	formerly := keyRules{diverged: 10, byCompaction: true, tombstonesSince: 50}
	for _, c := range []struct {
		name  string
		rules keyRules
		here  *keyState
		want  keyOutcome
	}{
		{"a new key", compacted, nil, harmless},
		{"a value from before the divergence", compacted, &keyState{offset: 9, millis: 99}, harmless},
		{"a newer value", compacted, &keyState{offset: 10, millis: 101}, superseded},
		{"a newer tombstone", compacted, &keyState{offset: 10, millis: 101, tombstone: true}, superseded},
		{"a later offset only", compacted, &keyState{offset: 10, millis: 100}, replacesValue},
		{"a later timestamp only", compacted, &keyState{offset: 9, millis: 101}, replacesValue},
		{"a tombstone's offset only", compacted, &keyState{offset: 10, millis: 99, tombstone: true}, revivesKey},
		{"an open transaction", compacted, &keyState{offset: 10, millis: 101, undecided: true}, replacesValue},
		{"an earlier part of the restore", compacted, &keyState{offset: 10, millis: 101, restored: true}, harmless},
		{"a tombstone would still exist", cleaned, nil, harmless},
		{"an expired tombstone", keyRules{compacted: true, byCompaction: true, tombstonesSince: 100}, nil, revivesKey},
		{"retention has passed the divergence", keyRules{compacted: true, byRetention: true}, nil, revivesKey},
		{"no record under a former policy", formerly, nil, revivesKey},
		{"a newer value under a former policy", formerly, &keyState{offset: 10, millis: 101}, replacesValue},
	} {
		if got := c.rules.outcome(keyHistory{lost: keyState{millis: 100}, here: c.here}); got != c.want {
			t.Errorf("%s: got the outcome %d, want %d", c.name, got, c.want)
		}
	}
}
