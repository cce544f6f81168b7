package main

import (
	"context"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

// consumeAndStay reads records of orders in the group billing, commits them, and remains a member until leave is called.
func (b *ownBroker) consumeAndStay(t *testing.T, records int, options ...kgo.Opt) (leave func()) {
	t.Helper()
	options = append(options, kgo.SeedBrokers(b.Listen), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	c, err := kgo.NewClient(options...)
	noError(t, err)
	t.Cleanup(c.Close)
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	for read := 0; read < records; {
		read += c.PollRecords(ctx, records-read).NumRecords()
		noError(t, ctx.Err())
	}
	noError(t, c.CommitUncommittedOffsets(ctx))
	return c.LeaveGroup
}

func (b *ownBroker) wantBillingAt(t *testing.T, want int64) {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Listen))
	noError(t, err)
	defer c.Close()
	offsets, err := kadm.NewClient(c).FetchOffsets(t.Context(), "billing")
	noError(t, err)
	if got, _ := offsets.Lookup("orders", 0); got.At != want {
		t.Fatalf("got the offset %d of the group billing, want %d", got.At, want)
	}
}

// A member stands for the dead consumers of a crashed cluster, which are members until their sessions end.
func TestFailbackLowersTheOffsetOfAGroupWithMembers(t *testing.T) {
	t.Parallel()
	from, to := failedOver(t, "")
	from.must(t, "produce orders lost1 lost2")
	leave := from.consumeAndStay(t, 3)
	to.must(t, "produce orders new1 new2 new3")
	from.ask("mirror create back --failback --source "+to.Listen).wantOutput(t, "offset 3 becomes 1")
	from.await(t, "mirror status back", `orders +mirroring +0|group "billing" has members`)
	leave()
	from.must(t, "mirror status back --wait", "mirror failover back --planned")
	from.wantBillingAt(t, 1)
	from.ask("consume orders -g billing -n 3").want(t, cli.ExitOK, "new1\nnew2\nnew3\n")
}

func TestResumeLowersTheOffsetOfAGroupWithMembers(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	from, to := startReplaceable(t, data), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	from, snapshot := snapshotBroker(t, from, data)
	from.must(t, "produce orders lost1 lost2")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	leave := to.consumeAndStay(t, 3)
	from = replaceBroker(t, from, snapshot)
	from.must(t, "produce orders new1 new2 new3")
	to.await(t, "mirror status", "the source was truncated")
	to.must(t, "mirror resume m")
	to.await(t, "mirror status", `orders +mirroring +0|group "billing" has members`)
	leave()
	to.must(t, "mirror status --wait")
	to.wantBillingAt(t, 1)
	to.ask("consume orders -g billing -n 3").want(t, cli.ExitOK, "new1\nnew2\nnew3\n")
}

func TestRestoreRefusesATopicThatTheStandbyHasRecreated(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders sales", "produce orders deleted", "produce sales first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes",
		"topic delete orders --yes", "topic create orders", "produce orders successor")
	from.must(t, "produce sales late")
	accepted := func(line string) string {
		return line + " " + regexp.MustCompile(`--accept-unknown-history \w+`).FindString(from.ask(line+" --dry-run").out)
	}
	from.must(t, accepted("mirror create back --failback --source "+to.Listen), "mirror status back --wait", "mirror failover back --planned")
	from.ask("mirror restore back").wantError(t, cli.ExitRefused, "orders", "another history")
	from.must(t, "mirror restore back --topics sales")
	from.ask("consume sales --from-beginning --until-end --read-committed").want(t, cli.ExitOK, "first\nlate\n")
	from.ask(readCommitted).want(t, cli.ExitOK, "successor\n")

	// What the successor loses in the next failback is its own.
	to.must(t, "mirror delete m --force", "mirror create m --failback --source "+from.Listen, "mirror status m --wait", "mirror failover m --yes")
	from.must(t, accepted("mirror restore back"), "mirror delete back --force")
	from.ask(readCommitted).want(t, cli.ExitOK, "successor\ndeleted\n")
	from.must(t, "topic delete --yes "+regexp.MustCompile(`_lost\.\d+\.orders`).FindString(from.ask("topic list --internal").out), "produce orders late")
	from.failBack(t, to)
	from.must(t, "mirror restore back --topics orders")
	from.ask(readCommitted).want(t, cli.ExitOK, "successor\ndeleted\nlate\n")
}
