//go:build unix

package main

import (
	"strings"
	"testing"
)

// TestProcedureSharingACluster follows the page from an empty cluster to two teams, one of which uses up its budget.
func TestProcedureSharingACluster(t *testing.T) {
	t.Parallel()
	const page = "docs/sharing-a-cluster.md"
	as := func(user string) string {
		return "export MILLRACE_CLIENT_CONFIG=secure/clients/" + user + ".java.properties\n"
	}
	p := newProcedure(t)
	p.securedCluster()
	steps := p.blocks(page, "Two teams", 3)
	p.put("teams.yaml", []byte(steps[0]))
	p.run(steps[1])
	p.run(steps[2])

	p.sh(as("logs") + "millrace topic create logs.web; millrace topic create logs.old")
	logs := p.produce("logs.web", p.as("logs")...)
	p.sh(as("admin") + "millrace namespace set shop. --max-bytes 1")
	eventually(t, "the namespace is full", func() bool {
		return strings.Contains(p.sh("millrace namespace usage shop."), "full: its producers are refused")
	})
	p.follow(page, "When a budget is used up")
	p.sh(as("shop") + "millrace produce shop.orders again --timeout 5m")
	p.sh("millrace consume shop.orders --from-beginning --until-end")
	logs.verify()
	eventually(t, "the read is recorded", func() bool {
		return !strings.Contains(p.sh("millrace namespace usage"), "never")
	})

	p.sh(as("admin"))
	if got := p.follow(page, "Finding unused topics"); !strings.Contains(got, "no topic is known to be unused") {
		t.Errorf("got %q, want no candidate among new topics", got)
	}
	got := p.sh("millrace namespace usage --unused 1ms")
	if !strings.Contains(got, "logs.old") || strings.Count(got, "\n") != 2 {
		t.Errorf("got %q, want only logs.old", got)
	}
}
