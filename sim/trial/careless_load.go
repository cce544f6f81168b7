package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The topics of a transferLoad: tiered, local and compacted.
const (
	ledgerTopic = "ledger"
	plainTopic  = "plain"
	tableTopic  = "table"
)

// transferPartitions are the partitions that every transaction of a transferLoad writes to. The first is the reference
// for the checks, since its records are never deleted or compacted.
var transferPartitions = []client.TopicPartition{
	{Topic: plainTopic}, {Topic: ledgerTopic}, {Topic: ledgerTopic, Partition: 1}, {Topic: tableTopic},
}

// transferLoad runs transactions (transfers) across transferPartitions, and records their offsets and outcomes for
// checking restores.
type transferLoad struct {
	t       *trial
	site    *site
	plainID wire.UUID
	writers int
	stop    bool
	// acked has the value of each acknowledged record, by offset.
	acked map[client.TopicPartition]map[int64]string
	// commits are the transfers whose commit was requested.
	commits []*transferCommit
	// deleted is the offset up to which the operator may have deleted the records of the first partition of ledgerTopic.
	deleted int64
}

// transferCommit is a transaction with one record in each of transferPartitions.
type transferCommit struct {
	value   string
	offsets []int64
	// ackedAt is 0 while the outcome is unknown.
	ackedAt time.Duration
}

func (l *transferLoad) createTopics(c *client.Client) bool {
	create := func(name string, partitions int32, configs ...string) bool {
		return l.t.eventually(checks.D17, "liveness: creating "+name, func() (err error) {
			c.Turn()
			err = c.CreateTopic(name, partitions, append(configs, "retention.ms", "-1")...)
			if err == nil || client.IsCode(err, wire.ErrTopicAlreadyExists) {
				l.plainID, err = c.TopicID(c.Any(), plainTopic)
			}
			return err
		})
	}
	c.SetReplicas(int16(len(l.site.own)))
	return create(plainTopic, 1) &&
		create(ledgerTopic, 2, "remote.storage.enable", "true", "local.retention.bytes", fmt.Sprint(l.t.plan.Tiering.LocalBytes)) &&
		create(tableTopic, 1, "cleanup.policy", "compact", "segment.ms", "200", "min.cleanable.dirty.ratio", "0")
}

func (l *transferLoad) start() {
	for _, p := range transferPartitions {
		l.acked[p] = map[int64]string{}
	}
	for i := range 2 {
		l.writers++
		l.t.host.Tasks.Go("transfer producer", func() {
			l.write(fmt.Sprint(l.site.name, "writer", i))
			l.writers--
		})
	}
}

func (l *transferLoad) finish() bool {
	l.stop = true
	return l.t.await("the transfers", func() bool { return l.writers == 0 })
}

func (l *transferLoad) write(id string) {
	c, d := l.site.client(id), l.t.world.Draws(id)
	defer c.Close()
	for n := 0; !l.stop; l.t.host.Clock.Sleep(100 * time.Millisecond) {
		x := client.NewTransactor(c, client.TransactorOptions{
			ID: id, Library: sim.Pick(d, client.JavaSecond, client.JavaFirst), Timeout: 5 * time.Second, Patience: 5 * time.Second,
			Producer: client.ProducerOptions{Delivery: 5 * time.Second, Done: func(b *client.Batch) {
				if b.Outcome == client.Acked {
					l.acked[client.TopicPartition{Topic: b.Topic, Partition: b.Partition}][b.Offset] = string(b.Records[0].Value)
				}
			}},
		})
		for err := x.Init(); err == nil && !l.stop; n++ {
			err = l.transfer(x, d, id, fmt.Sprint(id, "/", n))
		}
		x.Abandon()
	}
}

// transfer runs one transaction. It pauses in the middle, so that most backups find it open.
func (l *transferLoad) transfer(x *client.Transactor, d *sim.Draws, key, value string) error {
	clock := l.t.host.Clock
	x.Begin()
	var batches []*client.Batch
	for _, p := range transferPartitions {
		r := client.Record{Key: []byte(key), Value: []byte(value), Timestamp: clock.Wall().UnixMilli()}
		b := &client.Batch{Topic: p.Topic, Partition: p.Partition, Records: []client.Record{r}}
		if err := x.Send(b); err != nil {
			return err
		}
		batches = append(batches, b)
	}
	if err := x.Flush(); err != nil {
		return err
	}
	clock.Sleep(time.Duration(d.Skewed(20, 1000)) * time.Millisecond)
	if d.Chance(0.2) {
		return x.End(false)
	}
	commit := &transferCommit{value: value}
	for _, b := range batches {
		commit.offsets = append(commit.offsets, b.Offset)
	}
	l.commits = append(l.commits, commit)
	err := x.End(true)
	if err == nil {
		commit.ackedAt = l.t.world.Now()
	}
	return err
}

// check reads transferPartitions from s, and retries until they pass the given check and every committed record belongs
// to a transaction whose commit was requested. It fails the run on a timeout.
func (l *transferLoad) check(s *site, what string, check func(logs []contents) error) bool {
	c := s.client("checker")
	defer c.Close()
	return l.t.eventually(checks.B8, fmt.Sprintf("backup: %s in %s", what, s.name), func() (err error) {
		logs := make([]contents, len(transferPartitions))
		for i, p := range transferPartitions {
			if logs[i], err = readContents(c, p); err != nil {
				return err
			}
			for _, r := range logs[i].committed {
				requested := func(x *transferCommit) bool { return x.value == string(r.Value) && x.offsets[i] == r.Offset }
				if !slices.ContainsFunc(l.commits, requested) {
					return fmt.Errorf("%v: offset %d (%s) is committed only in the restored cluster", p, r.Offset, r.Value)
				}
			}
		}
		return check(logs)
	})
}

// checkNothingInvented checks only that each committed record in s belongs to a transaction whose commit was requested
// in the original cluster. Records may be missing.
func (l *transferLoad) checkNothingInvented(s *site) bool {
	return l.check(s, "a restore with a loss", func([]contents) error { return nil })
}

// checkRestored checks that s has the records and transactions of backup b. Unless exact is set, it allows records
// after the backup's end, which a restore can find in tiered storage.
func (l *transferLoad) checkRestored(s *site, b *completeBackup, exact bool) bool {
	return l.check(s, fmt.Sprint("number ", b.report.Number), func(logs []contents) error {
		for i, p := range transferPartitions {
			if err := l.checkLog(p, &logs[i], b, exact); err != nil {
				return fmt.Errorf("%v: %w", p, err)
			}
		}
		return l.checkWhole(logs, b)
	})
}

// checkLog compares the records of one partition with the acknowledged ones.
func (l *transferLoad) checkLog(p client.TopicPartition, x *contents, b *completeBackup, exact bool) error {
	i := slices.IndexFunc(b.report.Topics, func(t adminapi.BackupTopic) bool { return t.Topic == p.Topic })
	if i < 0 {
		return errors.New("the backup lacks the topic")
	}
	saved, maxStart := b.report.Topics[i].Partitions[p.Partition], int64(0)
	if p == (client.TopicPartition{Topic: ledgerTopic}) {
		maxStart = b.deleted
	}
	wantStart := saved.Start
	onlyNewer := !exact && saved.Start == saved.End
	if l.t.exempt(checks.ExemptDeletedAfterBackup, onlyNewer && saved.Start < x.start && x.start <= l.deleted) {
		wantStart = x.start
	}
	if saved.Start > maxStart || x.start != wantStart || x.end < saved.End || x.stable < x.end {
		return fmt.Errorf("got start %d, last stable offset %d and end %d; the backup reported %d to %d, and may start at %d",
			x.start, x.stable, x.end, saved.Start, saved.End, maxStart)
	}
	got := map[int64]string{}
	for _, r := range x.all {
		got[r.Offset] = string(r.Value)
		if want, acked := l.acked[p][r.Offset]; (acked && want != string(r.Value)) || (exact && r.Offset >= saved.End) {
			return fmt.Errorf("offset %d has %q; the original has %q, and the backup ends at %d", r.Offset, r.Value, want, saved.End)
		}
	}
	for offset := saved.Start; offset < saved.End && p.Topic != tableTopic; offset++ {
		if want, acked := l.acked[p][offset]; acked && got[offset] != want {
			return fmt.Errorf("offset %d (%s) is missing", offset, want)
		}
	}
	return nil
}

// checkWhole checks that each transaction is committed in all partitions or in none, and in all if it was acknowledged
// before the backup began. It skips records below the log start, and compares only the latest value of each key in the
// compacted topic.
func (l *transferLoad) checkWhole(logs []contents, b *completeBackup) error {
	committed := func(partition int, x *transferCommit) bool {
		return slices.ContainsFunc(logs[partition].committed, func(r client.Fetched) bool { return r.Offset == x.offsets[partition] })
	}
	for _, x := range l.commits {
		want := committed(0, x) || (x.ackedAt > 0 && x.ackedAt < b.began)
		for i, p := range transferPartitions {
			if p.Topic != tableTopic && x.offsets[i] >= logs[i].start && committed(i, x) != want {
				return fmt.Errorf("the transaction %s is not whole: committed in %v: got %t, want %t", x.value, p, !want, want)
			}
		}
	}
	latest := func(x *contents) (values []string) {
		for _, r := range latestByKey(x.committed) {
			values = append(values, string(r.Value))
		}
		slices.Sort(values)
		return values
	}
	if got, want := latest(&logs[len(logs)-1]), latest(&logs[0]); !slices.Equal(got, want) {
		return fmt.Errorf("the compacted topic has the transactions %v, want %v", got, want)
	}
	return nil
}
