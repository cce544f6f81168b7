package reassignment

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/store"
)

func TestStuckReassignmentsAreNamed(t *testing.T) {
	image := reassignWorld(t)
	m, _ := image.Moves.Get(catalog.PartitionID{Topic: catalog.ID{1}})
	for _, c := range []struct {
		wait            store.MoveWait
		message, action string
	}{
		{wait: store.MoveWait{Sealed: true, SealedFor: time.Second}},
		{store.MoveWait{Sealed: true, SealedFor: time.Minute}, "take no writes", "start the voters"},
		{store.MoveWait{Space: true}, "wait for disk space on broker 3", "move cancel"},
	} {
		problem, stuck := waitProblem(image, m, 3, c.wait)
		if stuck != (c.message != "") {
			t.Errorf("%+v: got stuck %t, want the opposite", c.wait, stuck)
		}
		if !stuck {
			continue
		}
		var all []health.Problem
		addProblem(&all, image, m, problem)
		got := all[0]
		says := strings.Contains(got.Message, c.message) && strings.Contains(got.Action, c.action)
		if !says || got.Examples[0] != "a-0" {
			t.Errorf("%+v: got %+v, want a-0 with %q and %q", c.wait, got, c.message, c.action)
		}
	}
}
