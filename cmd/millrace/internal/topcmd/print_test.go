package topcmd

import (
	"fmt"
	"strings"
	"testing"

	"millrace/internal/client/admin"
)

func TestScreenKeepsAdviceAndEscapesNames(t *testing.T) {
	top := &admin.Top{Brokers: []int32{1}, Matched: 30, Clients: make([]admin.TopClient, 30)}
	for i := range top.Clients {
		top.Clients[i].ClientID = fmt.Sprint("a\x1b[2J\n\t", i)
	}
	top.Clients[29].Advice = []admin.Advice{{Kind: admin.AdviceErrorLoop, Problem: "fails\x1b", Action: "stop it"}}
	for _, c := range []struct {
		columns, rows int
		want          string
	}{
		{200, 60, "30 clients on broker 1 in the last 0 s, 1 with advice"},
		{200, 20, "10 of 30 clients"},
		{200, 20, "change: stop it"},
		{80, 24, "change: stop it"},
		{80, 8, "--once prints the rest"},
	} {
		lines := fit(top, c.columns, c.rows)
		text, height := strings.Join(lines, " "), 0
		for _, line := range lines {
			height += max((len(line)+c.columns-1)/c.columns, 1)
		}
		if height > c.rows || !strings.Contains(text, c.want) || strings.ContainsAny(text, "\x1b\n\t") {
			t.Errorf("%d by %d: got %d rows: %q; want %q and no control character", c.columns, c.rows, height, lines, c.want)
		}
	}
}

func TestNarrowTableOmitsColumns(t *testing.T) {
	clients := []admin.TopClient{{Requests: 42}}
	for width, want := range map[int]string{
		200: strings.Join(headers, " "),
		85:  "CLIENT USER ADDRESS IN/S OUT/S REQ/S ERRORS THROTTLE BATCH CONNS TOPICS",
		10:  "CLIENT IN/S OUT/S REQ/S ERRORS TOPICS",
	} {
		lines := table(clients, width)
		if got := strings.Join(strings.Fields(lines[1]), " "); got != want {
			t.Errorf("width %d: got the columns %q, want %q", width, got, want)
		}
		if got, want := strings.Index(lines[2], "42"), strings.Index(lines[1], "REQ/S"); got != want {
			t.Errorf("width %d: got the requests at position %d, want %d", width, got, want)
		}
	}
}
