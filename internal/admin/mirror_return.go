package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/adminapi"
	"millrace/node"
)

// CopyBack returns topics that have failed over to a source that cannot mirror them. It fences them here, produces their
// newer records there, and gives their groups the offsets that these records get.
func (k Client) CopyBack(ctx context.Context, source Client, link *node.MirrorLink, topics []string) ([]Recopied, error) {
	if there, err := source.Admin.BrokerMetadata(ctx); err != nil || there.Cluster != link.Source.ClusterID {
		return nil, cmp.Or(err, fmt.Errorf("the source's address leads to cluster %s instead of %s", there.Cluster, link.Source.ClusterID))
	}
	groups, err := k.stoppedGroups(ctx, topics)
	if err != nil {
		return nil, err
	}
	id, err := k.controllerID(ctx)
	if err != nil {
		return nil, err
	}
	history, err := Call(ctx, k, id, adminapi.CallMirrorHistory, &adminapi.MirrorHistoryRequest{Topics: topics})
	if err != nil {
		return nil, err
	}
	if _, err := k.planReturn(ctx, source, topics, history); err != nil { // a refusal leaves the topics writable
		return nil, err
	}
	if _, err := Call(ctx, k, id, adminapi.CallMirrorFence, &adminapi.MirrorFenceRequest{Topics: topics, Cluster: link.Source.ClusterID}); err != nil {
		return nil, err
	}
	copies, err := k.planReturn(ctx, source, topics, history)
	var all []Recopied
	for _, c := range copies {
		if err := c.runWithGroups(ctx, groups); err != nil {
			return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("%s:%d: %v", c.Topic, c.Partition, err),
				Hint: "the topics are fenced here: correct the cause and repeat the command, which continues"}
		}
		all = append(all, c.Recopied)
	}
	return all, err
}

// stoppedGroups returns the offsets of the groups that read some topics. It fails if one has members.
func (k Client) stoppedGroups(ctx context.Context, topics []string) (map[string]kadm.OffsetResponses, error) {
	listed, err := k.Admin.ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]kadm.OffsetResponses{}
	for _, g := range listed.Sorted() {
		if g.ProtocolType == "share" {
			continue
		}
		offsets, err := k.Admin.FetchOffsets(ctx, g.Group)
		if err = cmp.Or(err, offsets.Error()); err != nil {
			return nil, err
		}
		if g.State != "Empty" && slices.ContainsFunc(topics, func(t string) bool { return offsets[t] != nil }) {
			return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("group %q is still active here: stop its consumers", g.Group)}
		}
		all[g.Group] = offsets
	}
	return all, nil
}

func (k Client) planReturn(ctx context.Context, source Client, topics []string, history *adminapi.MirrorHistory) (all []*recopy, _ error) {
	var starts, stable, ends, startsThere, there kadm.ListedOffsets
	for into, list := range map[*kadm.ListedOffsets]func(context.Context, ...string) (kadm.ListedOffsets, error){
		&starts: k.Admin.ListStartOffsets, &stable: k.Admin.ListCommittedOffsets, &ends: k.Admin.ListEndOffsets, &there: source.Admin.ListEndOffsets,
		&startsThere: source.Admin.ListStartOffsets,
	} {
		offsets, err := list(ctx, topics...)
		if err = cmp.Or(err, offsets.Error()); err != nil {
			return nil, err
		}
		*into = offsets
	}
	for _, name := range topics {
		h := history.Topics[name]
		for _, p := range sortedPartitions(ends[name]) {
			cut, fetched, why := int64(0), int64(0), ""
			if int(p) < len(h.Cutover.Ends) {
				cut, fetched = h.Cutover.Ends[p], h.Cutover.Fetched[p]
			}
			switch theirs, exists := there[name][p]; {
			case len(h.Cutover.Ends) == 0 || cut < 0:
				why = "the offset of its failover is not recorded"
			case !exists:
				why = "the source lacks this partition: add it there"
			case stable[name][p].Offset != ends[name][p].Offset:
				why = "it is still written here, or has an open transaction"
			case !h.Owner.Fenced && theirs.Offset != fetched:
				why = "the source has changed since the failover: run `millrace mirror fetch-late` and `mirror restore` first"
			}
			if why != "" {
				return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("%s:%d: %s", name, p, why)}
			}
			c := &recopy{from: k, to: source, source: name, id: fmt.Sprintf("millrace-copy-back.%s.%d", name, cut)}
			c.Recopied = Recopied{Topic: name, Partition: p, Start: max(cut, starts[name][p].Offset), End: ends[name][p].Offset}
			c.sameBelow = cut
			c.written = Recopied{Start: max(fetched, startsThere[name][p].Offset), End: there[name][p].Offset}
			all = append(all, c)
		}
	}
	return all, nil
}

// runWithGroups moves each group at the destination behind the last record that it has processed.
func (c *recopy) runWithGroups(ctx context.Context, groups map[string]kadm.OffsetResponses) error {
	commit := func(translate func(int64) (int64, bool)) error {
		for _, id := range sortedKeys(groups) {
			o, reads := groups[id].Lookup(c.Topic, c.Partition)
			if at, changes := translate(o.At); reads && changes && o.At >= 0 {
				var offsets kadm.Offsets
				offsets.Add(kadm.Offset{Topic: c.Topic, Partition: c.Partition, At: at, LeaderEpoch: -1, Metadata: o.Metadata})
				if err := c.to.Admin.CommitAllOffsets(ctx, id, offsets); err != nil {
					return fmt.Errorf("group %q: %w", id, err)
				}
			}
		}
		return nil
	}
	c.beforeCommit = func(records []*kgo.Record, former []int64) error {
		return commit(func(at int64) (int64, bool) {
			processed, _ := slices.BinarySearch(former, at)
			return records[max(processed-1, 0)].Offset + 1, processed > 0
		})
	}
	done, err := c.progress(ctx)
	if err != nil {
		return err
	}
	if done < 0 { // the progress is set at once, so that a later run does not rewind the groups
		if err := commit(func(at int64) (int64, bool) { return min(at, c.sameBelow), true }); err != nil {
			return err
		}
		var begun kadm.Offsets
		begun.AddOffset(c.Topic, c.Partition, c.Start, -1)
		if err := c.to.Admin.CommitAllOffsets(ctx, c.id, begun); err != nil {
			return err
		}
	}
	late, err := c.lateRecords(ctx, done)
	if err != nil {
		return err
	}
	if late > 0 {
		c.beforeCommit = nil // a group behind the copies would skip the late records
	}
	err = c.run(ctx)
	if c.Records > 0 {
		c.Late = late
	}
	return err
}

// lateRecords returns how many more records the destination has got than earlier runs have produced, which ended at done.
func (c *recopy) lateRecords(ctx context.Context, done int64) (int64, error) {
	if done >= c.End || c.written.Start >= c.written.End {
		return 0, nil
	}
	count := func(k Client, start, end int64) (n int64, err error) {
		reader := recopy{from: k, source: c.source, Recopied: Recopied{Partition: c.Partition, End: end}}
		err = reader.scanCommitted(ctx, start, func(records []*kgo.Record) error {
			n += int64(len(records))
			return nil
		})
		return n, err
	}
	there, err := count(c.to, c.written.Start, c.written.End)
	if err != nil {
		return 0, err
	}
	produced, err := count(c.from, c.Start, done)
	return max(there-produced, 0), err
}
