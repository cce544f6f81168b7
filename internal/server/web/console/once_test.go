package console

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSubmissionsAreBounded(t *testing.T) {
	all := newSubmissions()
	submit := func(of token, body string) (*submission, bool, error) {
		key := submissionKey{byte(of.serial), byte(of.serial >> 8)}
		s, first, err := all.begin(t.Context(), of, key)
		if first {
			all.finish(s, &response{status: http.StatusConflict, body: body}, true)
		}
		return s, first, err
	}
	oldest, large := all.issue(1), all.issue(1)
	submit(oldest, "page")
	submit(large, strings.Repeat("x", maxResponseBytes+1))
	if s, first, err := submit(large, ""); first || err != nil || s.response != nil {
		t.Errorf("a repeat after a large response: got %+v, %t and %v, want no kept response", s, first, err)
	}
	for range 2 * maxKeptBytes / submissionBytes {
		if _, first, err := submit(all.issue(1), ""); !first {
			t.Fatalf("a new token: got the error %v, want a first submission", err)
		}
	}
	if got, limit := len(all.byKey), maxKeptBytes/submissionBytes; got > limit {
		t.Errorf("got %d submissions, want at most %d", got, limit)
	}
	for _, unknown := range []token{oldest, {1, all.run, all.issued + 1}, newSubmissions().issue(1)} {
		if _, first, err := submit(unknown, ""); first || !errors.Is(err, errUnknownToken) {
			t.Errorf("token %v: got first=%t and %v, want %v", unknown, first, err, errUnknownToken)
		}
	}
}

// A browser without script closes the connection of the first click when it sends the second.
func TestChangeOutlivesItsConnection(t *testing.T) {
	c := &console{submissions: newSubmissions()}
	ctx, disconnect := context.WithCancel(t.Context())
	q := c.newRequest(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil), nil)
	of := c.submissions.issue(1)
	s, _, _ := c.submissions.begin(ctx, of, submissionKey{})
	q.runFirst(func(q *request) (*page, error) {
		q.mayHaveActed = true
		disconnect()
		if err := q.ctx.Err(); err != nil {
			t.Errorf("got a context with %v, want one that goes on", err)
		}
		return q.done(Root, "Done.")
	}, s)
	repeat, first, err := c.submissions.begin(t.Context(), of, submissionKey{})
	if first || err != nil || repeat.response.status != http.StatusSeeOther {
		t.Errorf("the repeat: got %+v, first=%t and %v, want the first response", repeat, first, err)
	}
}

func TestDifferenceShowsWhereLongValuesDiffer(t *testing.T) {
	same := strings.Repeat("orders-0 at 1, ", 100)
	for _, values := range [][2]string{{same + "a", same + "b"}, {same + same + "a", same + same + "b"}} {
		found := differences(abridged([]fact{{"Offsets", values[0]}}), abridged([]fact{{"Offsets", values[1]}}))
		if len(found) != 1 {
			t.Fatalf("got the differences %v, want one", found)
		}
		if got := found[0].Excerpts(); got[0] == got[1] {
			t.Errorf("got the excerpt %q twice, want two that differ", got[0])
		}
	}
}
