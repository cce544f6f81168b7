package mirror

import (
	"cmp"
	"errors"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/crc"
	"millrace/internal/base/ordered"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
)

// verify compares the partitions that this broker leads.
func (s *Service) verify(l *Link, topics string) (all []Verified, err error) {
	pattern, err := adminapi.CompileTopicPattern(cmp.Or(topics, "*"))
	if err != nil {
		return nil, err
	}
	r, err := s.runnerOf(l)
	if err != nil {
		return nil, err
	}
	image, client := s.broker.Store.Catalog(), s.client(s.tasks.Tasks(), l.Source)
	defer client.Close()
	for t, x := range topicsOf(image, l.Name) {
		if !pattern.MatchString(t.Name) {
			continue
		}
		there, err := client.Metadata([]string{t.Name})
		if err != nil {
			return nil, err
		}
		for index := range int32(len(t.Partitions)) {
			at, _, err := s.imports.Leading(image, partition.ID{Topic: t.ID, Index: index})
			if err != nil { // its leader compares it; the client notices if there is none
				all = append(all, Verified{Topic: t.Name, Partition: index, Start: -1, End: -1, Problem: "the partition has no leader here"})
				continue
			}
			v := verifier{Topic: t.Name, Partition: index, runner: r, client: client,
				log: at.Log, config: s.broker.TopicConfig(image, t)}
			if v.from, err = locate(there, t, x, index); err == nil {
				err = v.run(x.Active, cutoverOf(image, t.ID))
			}
			v.Problem = core.OutcomeOf(err).Message
			all = append(all, v.Verified)
		}
		if partitions := there.Topic(t.Name).Partitions; !x.Active && len(partitions) > len(t.Partitions) {
			late, err := verifyAdded(client, l.Name, partitions[len(t.Partitions):], cutoverOf(image, t.ID))
			if err != nil {
				return nil, err
			}
			all = append(all, late...)
		}
	}
	return all, nil
}

// verifyAdded reports the late writes to partitions that only the source has.
func verifyAdded(client *source.Client, mirror string, added []source.Partition, c *cutover) (all []Verified, _ error) {
	ends, err := client.Offsets(source.Latest, added...)
	if err != nil {
		return nil, err
	}
	for i, p := range added {
		if late := ends[i] - offsetAt(c.Fetched, p.Index); late > 0 {
			all = append(all, Verified{Topic: p.Topic, Partition: p.Index, Behind: late, Problem: lateText(mirror, late)})
		}
	}
	return all, nil
}

func (s *Service) runnerOf(l *Link) (*runner, error) {
	if r, ok := s.runners.Load().Get(ordered.String(l.Name)); ok {
		return r, nil
	}
	return nil, fmt.Errorf("mirror %s is still starting on broker %d", l.Name, s.broker.Config.NodeID)
}

type verifier struct {
	Verified
	sourceLog
	log    *partition.Log
	config config.Topic
	// thinned means that compaction has left different records of a batch on each side.
	thinned bool
	// theirs are the source's batches that are not compared yet, and next is the offset after those that are.
	theirs []byte
	next   int64
}

func (v *verifier) run(mirrored bool, c *cutover) error {
	here := v.log.View()
	starts, err := v.client.Offsets(source.Earliest, v.from)
	if err != nil {
		return err
	}
	ends, err := v.client.Offsets(source.Latest, v.from)
	if err != nil {
		return err
	}
	v.Start, v.End, v.Behind = max(starts[0], here.LogStart), min(ends[0], here.End), max(ends[0]-here.End, 0)
	if end := offsetAt(c.Ends, v.Partition); !mirrored && c.version > 0 && end >= 0 { // the rest was written after the failover
		v.End, v.Behind = min(v.End, end), max(ends[0]-offsetAt(c.Fetched, v.Partition), 0)
	}
	v.next = v.Start
	err = scanLog(v.log)(v.Start, v.End, v.compare)
	if err == nil {
		_, err = v.sourceBatch(v.End)
	}
	switch {
	case err != nil:
		return err
	case mirrored && ends[0] < here.End:
		return fmt.Errorf("the source lacks offsets %d to %d", ends[0], here.End-1)
	case !mirrored && v.Behind > 0:
		return errors.New(lateText(v.runner.name, v.Behind))
	case v.Compacted == 0 && !v.thinned: // equal batches give consumers equal records
		return nil
	case here.End > v.End:
		return errors.New("the compacted states cannot be compared, because the topic was written here since its failover")
	}
	difference, err := (&stateComparison{source: v.sourceLog, log: v.log, deleteRetention: v.config.DeleteRetentionMs}).run()
	if difference != "" {
		return errors.New(difference)
	}
	return err
}

// sourceBatch returns the source's batch that begins at an offset, or nil. Those before it are only at the source.
func (v *verifier) sourceBatch(base int64) (one []byte, err error) {
	for v.next < v.End {
		if len(v.theirs) == 0 {
			if v.theirs, err = v.read(v.next); err != nil {
				return nil, err
			}
		}
		h, _ := batch.Parse(v.theirs)
		if h.BaseOffset > base {
			break
		}
		one, v.theirs = v.theirs[:h.Size()], v.theirs[h.Size():]
		v.next = h.LastOffset() + 1
		if h.BaseOffset == base {
			return one, nil
		}
		v.Compacted++
		if !v.config.Compact {
			return nil, fmt.Errorf("the batch at offset %d is only at the source", h.BaseOffset)
		}
	}
	return nil, nil
}

func (v *verifier) compare(h *batch.Header, ours []byte) error {
	switch theirs, err := v.sourceBatch(h.BaseOffset); {
	case err != nil:
		return err
	case theirs == nil && v.config.Compact:
		v.Compacted++
	case theirs == nil:
		return fmt.Errorf("the batch at offset %d is not at the source", h.BaseOffset)
	case !sameBatch(ours, theirs, v.config.Compact):
		return fmt.Errorf("the batch at offset %d differs", h.BaseOffset)
	default:
		v.thinned = v.thinned || len(ours) != len(theirs) || batch.Checksum(theirs) != h.CRC
		v.Batches, v.Bytes, v.Checksum = v.Batches+1, v.Bytes+int64(len(ours)), crc.Update(v.Checksum, ours)
	}
	return nil
}
