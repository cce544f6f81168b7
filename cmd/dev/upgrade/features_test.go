package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"millrace/internal/client/apply"
)

// oldFeatures is this build on a copy of a release's featureCluster.
type oldFeatures struct {
	*featureCluster
	want featureContents
}

// continueFeatures compares the contents of a release's featureCluster, and then uses each of its features.
func continueFeatures(t *testing.T, r release, binary string) {
	o := unpackFeatures(t, r, binary, "features")
	t.Run("the WAL volume is required", o.refusesOtherWALs)
	if err := o.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	(&opened{listen: o.Brokers()}).expect(t, "before the finish", o.want.Contents)
	o.first.must(t, "cluster upgrade --finish")
	t.Run("upserts", o.continuesUpserts)
	t.Run("prune", o.prunesWhatItOwns)
	t.Run("route", o.replicatesThroughBucket)
	t.Run("the WAL volume is written", o.recoversNewRecords)
}

func unpackFeatures(t *testing.T, r release, binary, kind string) *oldFeatures {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the recorded paths need /proc")
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o, dir, name := &oldFeatures{}, t.TempDir(), filepath.Join("testdata", r.dataOf(kind))
	text, err := os.ReadFile(name + ".json")
	check(err)
	check(json.Unmarshal(text, &o.want))
	check(unpack(name+".tar.gz", dir))
	o.featureCluster, err = newFeatureCluster(t.Context(), r, binary, dir)
	check(err)
	t.Cleanup(o.Kill)
	for _, b := range o.Nodes {
		// The manual says to delete the marker after moving a data directory.
		check(os.Remove(filepath.Join(dir, "data", fmt.Sprint(b.Place.ID), "tables.origin")))
	}
	return o
}

// refusesOtherWALs shows that this build reads the release's pairing files.
func (o *oldFeatures) refusesOtherWALs(t *testing.T) {
	if err := o.first.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	for walDir, want := range map[string]string{
		"":                "the write-ahead log is missing",
		workDir + "wal/2": "does not belong to this data directory",
	} {
		args := o.first.Args()
		args[slices.Index(args, "wal.dir="+workDir+"wal/1")] = "wal.dir=" + walDir
		if err := o.first.StartArgs(args); err != nil {
			t.Fatal(err)
		}
		err := o.first.Wait(hang)
		if err != nil || !strings.Contains(o.first.LogTail(), want) {
			t.Fatalf("with wal.dir=%s: got %v and this log, want a refusal with %q\n%s", walDir, err, want, o.first.LogTail())
		}
	}
}

func (o *oldFeatures) continuesUpserts(t *testing.T) {
	got, err := o.first.tableState(t.Context(), upsertTopic)
	if err != nil || got != o.want.Table {
		t.Fatalf("got the table %+v and %v, want %+v", got, err, o.want.Table)
	}
	o.verifyRows(t, upsertTopic, 7)
	// These delete rows in both of the release's data files, replace one, bring back a deleted key, and add two.
	got, err = o.upsert(t.Context(), "apple:", "dates:", "bread:2", "cheese:3", "ice:1", "jam:1")
	if err != nil || got.UUID != o.want.Table.UUID {
		t.Fatalf("after more upserts: got the table %+v and %v, want the UUID %s", got, err, o.want.Table.UUID)
	}
	o.verifyRows(t, upsertTopic, 8)
}

// verifyRows checks that the table's rows, after its deletes, are exactly the latest records of so many keys.
func (o *oldFeatures) verifyRows(t *testing.T, topic string, keys int64) {
	t.Helper()
	type verification struct {
		Result        string
		Rows, Matched int64
	}
	var got verification
	err := o.first.cliJSON(t.Context(), "table verify "+topic, &got)
	if want := (verification{"matches", keys, keys}); err != nil || got != want {
		t.Errorf("table verify: got %+v and %v, want %+v", got, err, want)
	}
}

func (o *oldFeatures) prunesWhatItOwns(t *testing.T) {
	// The password is unchanged only if this build reads the ledger's hash.
	if got := o.apply(t, shopKept+shopPruned+shopUser, "shop.yaml billing.yaml --prune"); len(got) > 0 {
		t.Errorf("the release's files: got the changes %q, want none", got)
	}
	// The consent covers every topic, so only the ledger protects the others.
	got := o.apply(t, shopKept+shopUser, "shop.yaml --prune --allow-data-loss *")
	if want := []string{"delete quota", "delete topic"}; !slices.Equal(got, want) {
		t.Errorf("a shorter file: got the changes %q, want %q", got, want)
	}
	topics := slices.Sorted(maps.Keys(o.read(t).Topics))
	if want := []string{apply.LedgerTopic, routedTopic, "existing", "invoices", "orders", upsertTopic}; !slices.Equal(topics, want) {
		t.Errorf("after pruning: got the topics %q, want %q", topics, want)
	}
	// The release has recorded the topic `existing` as declared, but not as owned.
	got = o.apply(t, shopKept+shopUser, "shop.yaml --prune --adopt --allow-data-loss existing")
	if want := []string{"delete topic"}; !slices.Equal(got, want) {
		t.Errorf("with --adopt: got the changes %q, want %q", got, want)
	}
}

// apply runs `millrace apply` with a version of shop.yaml, and returns the action and the kind of each change.
func (o *oldFeatures) apply(t *testing.T, shop, args string) (changes []string) {
	t.Helper()
	if err := o.writeFiles(shop); err != nil {
		t.Fatal(err)
	}
	var result struct{ Changes []apply.Change }
	if err := o.first.cliJSON(t.Context(), "apply "+args, &result); err != nil {
		t.Fatal(err)
	}
	for _, c := range result.Changes {
		changes = append(changes, fmt.Sprint(c.Action, " ", c.Kind))
	}
	slices.Sort(changes)
	return changes
}

func (o *oldFeatures) replicatesThroughBucket(t *testing.T) {
	written, err := o.writeThroughBucket(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	old := len(o.want.Contents.Topics[routedTopic].Partitions[0].Records)
	got := o.read(t).Topics[routedTopic].Partitions[0].Records
	if len(got) != old+len(written) {
		t.Fatalf("got %d records, want %d old and %d new ones", len(got), old, len(written))
	}
	for i, want := range written {
		if r := got[old+i]; r.Offset != want.Offset || !bytes.Equal(r.Value, want.Value) {
			t.Fatalf("got %.12q at offset %d, want %.12q at %d", r.Value, r.Offset, want.Value, want.Offset)
		}
	}
}

// recoversNewRecords kills the brokers, so that they need what this build has added to the release's WALs.
func (o *oldFeatures) recoversNewRecords(t *testing.T) {
	o.first.must(t, "produce orders third")
	want := o.read(t)
	o.Kill()
	if err := o.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	(&opened{listen: o.Brokers()}).expect(t, "after a kill", want)
	misplaced, err := filepath.Glob(filepath.Join(o.first.dir, "data", "*", "wal", "*.wal"))
	if err != nil || len(misplaced) > 0 {
		t.Errorf("got the WAL files %q in data directories and %v, want none", misplaced, err)
	}
}

func (o *oldFeatures) read(t *testing.T) *contents {
	t.Helper()
	return (&opened{listen: o.Brokers()}).mustRead(t, "reading the contents", &contents{})
}
