package tiering

import "testing"

func TestLastGeneration(t *testing.T) {
	for want := range int64(300) {
		requests := 0
		got, err := lastGeneration(func(n int64) (bool, error) {
			requests++
			return n <= want, nil
		})
		if got != want || err != nil || requests > 17 {
			t.Errorf("got %d, %v after %d requests, want %d after at most 17", got, err, requests, want)
		}
	}
}
