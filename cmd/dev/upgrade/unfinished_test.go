package main

import (
	"context"
	"strings"
	"testing"

	"millrace/cmd/internal/broker"
)

// completeUnfinished starts a release's cluster whose operations were in progress, compares the contents, and then
// completes each operation.
func completeUnfinished(t *testing.T, r release, binary string) {
	o := unpackFeatures(t, r, binary, "unfinished")
	o.startHolderLast(t)
	cluster := &opened{listen: o.Brokers()}
	cluster.expect(t, "before the finish", o.want.Contents)
	o.first.must(t, "cluster upgrade --finish")
	t.Run("reassignment", o.completesReassignment)
	t.Run("set-aside copy", o.restoresCopy)
	t.Run("rolling mirror", o.completesMigration)
}

// startHolderLast shows that this build reads the release's grant. Without it, broker 3 would take over after the
// session timeout of nine seconds, although it lacks a record.
func (o *oldFeatures) startHolderLast(t *testing.T) {
	others := broker.Cluster{Nodes: []*broker.Broker{o.Nodes[0], o.Nodes[2]}}
	if err := others.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := o.first.cli(t.Context(), "produce "+grantedTopic+" --timeout 15s refused"); err == nil {
		t.Fatal("without the holder of the grant: got an acknowledgement, want none")
	}
	if err := o.Nodes[1].Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := o.Nodes[1].WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := awaitAddresses(t.Context(), o.Brokers()); err != nil {
		t.Fatal(err)
	}
	o.mustAwait(t, "topic describe "+grantedTopic, `\[2 3\] +\[[23] [23]\]`)
}

func (o *oldFeatures) completesReassignment(t *testing.T) {
	o.mustAwait(t, "move list", "(?s)"+movingTopic+".*unfinished")
	o.first.must(t, "move throttle off")
	o.mustAwait(t, "move list", "no reassignments")
	o.mustAwait(t, "topic describe "+movingTopic+" --json", `"replicas":\s*\[\s*2\s*\]`)
	o.first.expectValues(t, movingTopic, strings.TrimSpace(movingRecords()))
}

func (o *oldFeatures) restoresCopy(t *testing.T) {
	o.mustAwait(t, "recover copies list", electedTopic)
	o.first.expectValues(t, electedTopic, "on-both")
	o.first.must(t, "recover copies restore --topic "+electedTopic, "recover copies discard --topic "+electedTopic)
	o.first.expectValues(t, electedTopic, "on-both\non-one")
}

func (o *oldFeatures) completesMigration(t *testing.T) {
	source, err := o.startSource(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	defer source.Kill() //nolint:errcheck // it may have ended already
	o.first.must(t, "mirror alter legacy --source "+source.Listen, "produce "+rollingTopic+" upgraded")
	if got := o.first.must(t, "consume "+rollingTopic+" --group billing --count 1"); got != "upgraded" {
		t.Errorf("the released group: got the record %q, want upgraded", got)
	}
	o.first.must(t, "mirror failover legacy --planned", "produce "+rollingTopic+" local")
	source.expectValues(t, rollingTopic, "direct\nforwarded\nupgraded")
	o.first.expectValues(t, rollingTopic, "direct\nforwarded\nupgraded\nlocal")
}

func (o *oldFeatures) mustAwait(t *testing.T, line, pattern string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	if err := o.first.await(ctx, line, pattern); err != nil {
		t.Fatal(err)
	}
}

// expectValues compares all values of a topic with the lines of want.
func (b *bucketBroker) expectValues(t *testing.T, topic, want string) {
	t.Helper()
	if got := b.must(t, "consume "+topic+" --from-beginning --until-end"); got != want {
		t.Errorf("%s: got %.80q (%d bytes), want %.80q (%d bytes)", topic, got, len(got), want, len(want))
	}
}
