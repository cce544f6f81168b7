package console

import (
	"strings"
	"testing"

	"millrace/internal/client/browse"
)

func TestASearchReportsItsLimit(t *testing.T) {
	s := recordSearch{form: searchForm(), Phrase: &browse.Phrase{}}
	for state, want := range map[browse.State]bool{browse.Spent: true, browse.Running: false, browse.Complete: false} {
		got := s.progress(browse.Update{State: state}).Summary
		if strings.Contains(got, "stopped at the limit") != want {
			t.Errorf("%s: got the summary %q, want it to name the limit: %v", state, got, want)
		}
	}
}
