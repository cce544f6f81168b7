package share

import (
	"strings"
	"testing"
)

// TestABurstDoesNotStarveLaterKeys has more ready keys in the burst than a fetch takes, and several reads of keys.
func TestABurstDoesNotStarveLaterKeys(t *testing.T) {
	const burst, fetches = 3 * keysPerRead, 12
	s := newOrderedScript(t, strings.Repeat("abcdefgh", burst/8)+"xyz", nil)
	served := 0
	for range fetches {
		for _, d := range s.acquire("a", 3) {
			for offset := d.First; offset < d.End; offset++ {
				s.settle(Accept, offset)
				if offset >= burst {
					served++
				}
			}
		}
	}
	if served != 3 {
		t.Errorf("got %d of the keys after a burst within %d fetches, want 3", served, fetches)
	}
}

func TestReadyKeysTakeTurns(t *testing.T) {
	const keys = "aaaabbbccd"
	s := newOrderedScript(t, keys, nil)
	var got []byte
	for range keys {
		offset := s.acquire("a", 1)[0].First
		s.settle(Accept, offset)
		got = append(got, keys[offset])
	}
	if want := "abcdabcaba"; string(got) != want {
		t.Errorf("got the keys %s, want %s", got, want)
	}
}
