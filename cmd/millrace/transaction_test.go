package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// openTransaction writes a record and leaves its transaction open.
func openTransaction(t *testing.T, broker, id, topic string) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if err := c.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := c.ProduceSync(context.Background(), &kgo.Record{Value: []byte("open")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return c
}

// heldIn reads what transaction explain says of a topic.
func heldIn(t *testing.T, at, topic string) []admin.BlockedPartition {
	t.Helper()
	r := millrace("", "transaction", "explain", topic, "--json", at)
	var d struct{ Held []admin.BlockedPartition }
	if err := json.Unmarshal([]byte(r.out), &d); r.code != 0 || err != nil {
		t.Fatalf("%+v: %v", r, err)
	}
	return d.Held
}

// TestTransactionHoldsBack finds the transaction that holds a topic and a group back, and ends it.
func TestTransactionHoldsBack(t *testing.T) {
	broker := testBroker(t)
	at := "--brokers=" + broker
	topic := testTopic(t)
	millrace("", "topic", "create", topic, "--partitions", "2", at).want(t, 0, "created topic "+topic+" with 2 partitions\n")
	if r := millrace("one\n", "produce", topic, "--partition", "0", at); r.code != 0 {
		t.Fatal(r)
	}
	id := "id of " + topic
	c := openTransaction(t, broker, id, topic)
	if r := millrace("behind\n", "produce", topic, "--partition", "0", at); r.code != 0 {
		t.Fatal(r)
	}
	held := heldIn(t, at, topic)
	if len(held) != 1 || held[0].Stable != 1 || held[0].End != 3 || held[0].Transaction == nil || held[0].Transaction.ID != id || held[0].Hanging {
		t.Fatalf("%+v", held)
	}
	millrace("", "consume", topic, "--partition", "0", "--from-beginning", "--until-end", "--read-committed", at).
		wantError(t, cli.ExitInconclusive, "open transaction", "from offset 1")
	r := millrace("", "group", "reset-offsets", "group-"+topic, "--topic", topic+":0", "--to-offset", "1", "--execute", at)
	if r.code != 0 {
		t.Fatal(r)
	}
	if r := millrace("", "group", "explain", "group-"+topic, at); r.code != 0 || !strings.Contains(r.out, "'"+id+"'") {
		t.Errorf("the group's explanation does not name the transaction: %+v", r)
	}
	r = millrace("", "transaction", "list", "--state", "Ongoing", at)
	if r.code != 0 || !strings.Contains(r.out, fmt.Sprintf("%q", id)) {
		t.Errorf("%+v", r)
	}
	if r := millrace("", "transaction", "abort", topic, "0", at); r.code != 0 || !strings.HasPrefix(r.out, "aborted the transaction of ") {
		t.Fatalf("%+v", r)
	}
	if held := heldIn(t, at, topic); len(held) != 0 {
		t.Errorf("held after the abort: %+v", held)
	}
	if err := c.EndTransaction(context.Background(), kgo.TryCommit); err == nil {
		t.Error("the aborted transaction was committed")
	}
	millrace("", "consume", topic, "--partition", "0", "--from-beginning", "--until-end", "--read-committed", at).want(t, 0, "one\nbehind\n")
	if r := millrace("", "transaction", "abort", id, at); r.code != cli.ExitRefused || !strings.Contains(r.err, "has no open transaction") {
		t.Errorf("%+v", r)
	}
	if r := millrace("", "transaction", "describe", "nobody", at); r.code != cli.ExitNotFound {
		t.Errorf("%+v", r)
	}
	for _, wrong := range [][]string{{"describe", ""}, {"abort", ""}, {"list", "--longer-than=-5s"}, {"list", "--state", "ongoing"}, {"explain", topic, "x"}} {
		if r := millrace("", append([]string{"transaction", at}, wrong...)...); r.code != cli.ExitUsage {
			t.Errorf("%q: %+v", wrong, r)
		}
	}
}

// TestTransactionEndsMeanwhile asks for what holds a topic back while transactions come and go: none of them hangs.
func TestTransactionEndsMeanwhile(t *testing.T) {
	broker := testBroker(t)
	at, topic := "--brokers="+broker, testTopic(t)
	millrace("", "topic", "create", topic, at).want(t, 0, "created topic "+topic+" with 1 partition\n")
	c := openTransaction(t, broker, "id of "+topic, topic)
	stop, ended := make(chan struct{}), make(chan error)
	go func() {
		for ctx := context.Background(); ; {
			err := c.EndTransaction(ctx, kgo.TryCommit)
			select {
			case <-stop:
				ended <- err
				return
			default:
			}
			if err = errors.Join(err, c.BeginTransaction(), c.ProduceSync(ctx, &kgo.Record{Value: []byte("next")}).FirstErr()); err != nil {
				<-stop
				ended <- err
				return
			}
		}
	}()
	for range 100 {
		for _, h := range heldIn(t, at, topic) {
			if h.Hanging || h.Transaction == nil {
				t.Errorf("%+v", h)
			}
		}
	}
	close(stop)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
