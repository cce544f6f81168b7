package main

import (
	"context"
	"strings"
	"testing"
)

// continueAfterOutage starts all brokers of a release's cluster, of which one was down when it was saved. It compares the
// contents, and then uses the features of level 9.
func continueAfterOutage(t *testing.T, r release, binary string) {
	o := unpackFeatures(t, r, binary, "outage")
	if err := o.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	cluster := &opened{listen: o.Brokers()}
	cluster.expect(t, "before the finish", o.want.Contents)
	o.first.must(t, "cluster upgrade --finish")
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	if err := o.awaitPairReplicas(ctx, 2, 2, 2); err != nil {
		t.Fatal(err)
	}
	cluster.expect(t, "with two replicas again", o.want.Contents)
	t.Run("ordered queue", o.keepsKeysInOrder)
	t.Run("Debezium", o.continuesChangeEvents)
}

func (o *oldFeatures) keepsKeysInOrder(t *testing.T) {
	const consume = "consume " + queueTopic + " --share-group ledger --count "
	if got, want := o.first.must(t, consume+"2"), "deposit\nclose"; got != want {
		t.Errorf("the release's unfinished jobs: got %q, want %q", got, want)
	}
	// An unordered group would deliver the second job first.
	o.first.must(t,
		"produce "+queueTopic+" --key bob --delay 30m delayed",
		"produce "+queueTopic+" --key bob waits-for-its-key",
		"produce "+queueTopic+" --key cy ready")
	if got := o.first.must(t, consume+"1"); got != "ready" {
		t.Errorf("beside a delayed key: got the job %q, want ready", got)
	}
}

func (o *oldFeatures) continuesChangeEvents(t *testing.T) {
	got, err := o.first.tableState(t.Context(), debeziumTopic)
	if err != nil || got != o.want.Table {
		t.Fatalf("got the table %+v and %v, want %+v", got, err, o.want.Table)
	}
	o.verifyRows(t, debeziumTopic, 2)
	got, err = o.change(t.Context(), event{"d", 3, "cy"}, event{"u", 1, "anna"}, event{"c", 2, "bo"}, event{"c", 4, "di"})
	if err != nil || got.UUID != o.want.Table.UUID || got.ErrorRows != 0 {
		t.Fatalf("after more events: got %+v and %v, want the UUID %s and no error row", got, err, o.want.Table.UUID)
	}
	o.verifyRows(t, debeziumTopic, 3)
	described := o.first.must(t, "table describe "+debeziumTopic)
	if !strings.Contains(strings.Join(strings.Fields(described), " "), "born date") {
		t.Errorf("got\n%s\nwant the column born as a date", described)
	}
}
