package recovercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/net/wire"
	"millrace/node/offline"
)

// lostRecords is a range of offsets, both inclusive, that only a lost broker's data directory has.
type lostRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// divergence lists the records that a lost broker's data directory has and the cluster lacks.
type divergence struct {
	Broker int32 `json:"broker"`
	// Deleted counts the partitions of topics that no longer exist.
	Deleted int           `json:"deleted"`
	Records []lostRecords `json:"records"`
	// Unknown are partitions without a leader, which could not be compared.
	Unknown []string `json:"unknown"`
	// Copies are the directory's set-aside copies, which are not compared.
	Copies []adminapi.Copy `json:"copies,omitempty"`
	// Partitions counts the directory's partitions that the cluster has too.
	Partitions int `json:"-"`
}

// compareLostDirectory compares the partitions of a lost broker's data directory with the cluster, by leader epoch.
func compareLostDirectory(
	ctx context.Context, k admin.Client, broker int32, left []offline.Partition,
) (*divergence, error) {
	topics, err := k.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	var ask kadm.OffsetForLeaderEpochRequest
	deleted := 0
	names := map[[16]byte]string{}
	for _, t := range topics {
		names[t.ID] = t.Topic
	}
	left = slices.Clone(left)
	for i := range left { // the directory does not name topics that are newer than its last checkpoint
		left[i].Name = names[left[i].Topic]
	}
	left = slices.DeleteFunc(left, func(p offline.Partition) bool {
		if p.Name == "" {
			deleted++
			return true
		}
		if len(p.Epochs) > 0 {
			ask.Add(p.Name, p.Index, p.Epochs[len(p.Epochs)-1].Epoch)
		}
		return len(p.Epochs) == 0
	})
	d := &divergence{
		Broker: broker, Deleted: deleted, Partitions: len(left), Records: []lostRecords{}, Unknown: []string{},
	}
	var leaderless []*offline.Partition
	if len(left) > 0 {
		responses, err := k.Admin.OffsetForLeaderEpoch(ctx, ask)
		// The partitions whose requests have failed have no response, and are listed as unknown.
		var partial *kadm.ShardErrors
		if err != nil && !errors.As(err, &partial) {
			return nil, fmt.Errorf("requesting the end offsets of leader epochs: %w", err)
		}
		for i := range left {
			p := &left[i]
			a, ok := responses[p.Name][p.Index]
			if !ok || a.Err != nil || a.EndOffset == wire.OpenEpochEnd {
				leaderless = append(leaderless, p)
			} else {
				d.addRecords(p, p.Parted(a.LeaderEpoch, a.EndOffset))
			}
		}
	}
	if len(leaderless) > 0 {
		judged, _ := k.Verdicts(ctx, adminapi.VerdictRequest{}) // without verdicts, all are listed as unknown
		d.addLeaderless(leaderless, judged.Verdicts)
	}
	slices.SortFunc(d.Records, func(a, b lostRecords) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return d, nil
}

// addRecords lists a partition's records from an offset on, if it has any.
func (d *divergence) addRecords(p *offline.Partition, from int64) {
	if from < p.End {
		d.Records = append(d.Records, lostRecords{p.Name, p.Index, from, p.End - 1})
	}
}

// addLeaderless lists all records of the partitions that the cluster has lost, and the other partitions as unknown.
func (d *divergence) addLeaderless(all []*offline.Partition, verdicts []adminapi.Verdict) {
	lost := map[string]bool{}
	for _, v := range verdicts {
		for _, name := range v.Partitions {
			lost[name] = v.State == adminapi.StateLost
		}
	}
	for _, p := range all {
		if name := (admin.TopicPartition{Topic: p.Name, Partition: p.Index}).String(); lost[name] {
			d.addRecords(p, p.Start)
		} else {
			d.Unknown = append(d.Unknown, name)
		}
	}
}
