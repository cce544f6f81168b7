package main

import (
	"fmt"
	"regexp"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// The source may compact the older versions at any time before they are copied again.
func TestFailbackSavesACompactedPartitionThatIsCopiedAgain(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders -c cleanup.policy=compact", "produce orders --key a old", "produce orders --key a new")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes",
		"config alter topic orders --set retention.ms=-1")
	from.must(t, "produce orders --key b uncopied")
	from.ask("mirror create back --failback --source "+to.Listen).
		wantOutput(t, `(?s)offsets 2 to 2 move.*offsets 0 to 1 move.*orders keeps more: retention.ms becomes -1`)
	from.must(t, "mirror status --wait", "mirror failover back --planned", "mirror restore back")
	keptIn := regexp.MustCompile(`_lost\S+-old\S+`).FindString(from.ask("mirror lost").out)
	from.ask("consume --from-beginning --until-end "+keptIn).want(t, cli.ExitOK, "old\nnew\n")
	from.ask(readOrders).want(t, cli.ExitOK, "old\nnew\nuncopied\n")
}

func TestLateWritesBelowTheFailoverRaiseTheAlarm(t *testing.T) {
	t.Parallel()
	for _, histories := range []bool{false, true} {
		t.Run(fmt.Sprint("histories ", histories), func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			from := startReplaceable(t, data)
			to, _ := startMirror(t, t.TempDir(), histories)
			from.must(t, "topic create orders other", "produce orders first")
			from, snapshot := snapshotBroker(t, from, data)
			from.must(t, "produce orders a1", "produce orders a2", "produce other a1")
			to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
			from = replaceBroker(t, from, snapshot)
			from.must(t, "produce orders b1")
			to.await(t, "mirror status", `orders +failed over +1 .*was restored.*\n +other +failed over +0 `)
			from.must(t, "produce orders b2")
			to.ask("mirror delete m").wantError(t, cli.ExitRefused, "topic orders: only the source has 2 offsets")
			to.await(t, "mirror status", "orders +failed over +2 ")
			to.ask("mirror delete m --force").wantOutput(t, "only the source has 2 offsets")
		})
	}
}

func TestFetchLateIgnoresTopicsThatAreNotSelected(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders other")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	from.must(t, "produce orders late", "topic delete other --yes", "topic create other")
	to.ask("mirror fetch-late m --topics orders").want(t, cli.ExitOK, "fetched the late records of 1 topic\n")
}

func TestStatusNamesAPartitionThatCannotBeCompared(t *testing.T) {
	t.Parallel()
	from, standby := startBroker(t), t.TempDir()
	to, stop := startMirror(t, standby, false)
	from.must(t, "topic create orders", "produce orders first second")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	stop()
	from.must(t, "produce orders third", "topic delete-records orders --before 2 --yes")
	to, _ = startMirror(t, standby, false)
	to.await(t, "mirror status", "orders +mirroring +0 .*not compared with the source below offset 2")
	to.ask("mirror failover m --planned").wantOutput(t, "nothing is missing")
}
