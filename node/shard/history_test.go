package shard

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/history"
)

// historyOf returns a partition's history once all replicas agree on it.
func (s *scripted) historyOf(id partition.ID) (h history.History, _ error) {
	err := s.await("equal histories", 20*time.Second, func() error {
		for i, n := range s.nodes {
			place, _ := n.shard.Held(id)
			got := place.Log.View().History()
			if i > 0 && (got.End != h.End || !slices.Equal(got.Spans, h.Spans)) {
				return fmt.Errorf("node %d has the history %v, want %v as on node 1", i+1, got, h)
			}
			h = got
		}
		return nil
	})
	return h, err
}

// writeInTwoTerms appends two records, lets another replica lead, and appends one more.
func (s *scripted) writeInTwoTerms() (history.History, error) {
	first := s.leader()
	err := errors.Join(
		s.want("the first record", s.append(first, -1, time.Second), wire.ErrNone),
		s.want("the second record", s.append(first, -1, time.Second), wire.ErrNone))
	s.isolate(first, true)
	err = errors.Join(err, s.await("another leader", 20*time.Second, func() error {
		if next := s.leader(); next == nil || next == first {
			return errors.New("there is none")
		}
		return nil
	}))
	if err != nil {
		return history.History{}, err
	}
	if err := s.want("the third record", s.append(s.leader(), -1, time.Second), wire.ErrNone); err != nil {
		return history.History{}, err
	}
	s.isolate(first, false)
	return s.historyOf(groupPartition(1))
}

func TestEachLeadershipHasASpan(t *testing.T) {
	inGroup(t, nil, func(s *scripted) error {
		h, err := s.writeInTwoTerms()
		if err != nil {
			return err
		}
		first, second := h.At(0), h.At(2)
		want := []history.Span{{ID: first, Start: 0}, {ID: second, Start: 2}}
		if first == history.NoID || second == history.NoID || !slices.Equal(h.Spans, want) {
			return fmt.Errorf("got the history %v, want two leaderships, from offsets 0 and 2", h)
		}
		return nil
	})
}

func TestImportsKeepTheSourcesHistory(t *testing.T) { inGroup(t, nil, importHistories) }

func importHistories(s *scripted) error {
	id := partition.ID{Topic: [16]byte{1}}
	step := func(to int64, source history.History) wire.ErrorCode {
		return s.ask(s.leader(), time.Second, func(shard *Shard) *Pending {
			return shard.Import(id, Import{State: partition.ImportState{Number: 1, Active: true}, To: to, History: source}, nil)
		})
	}
	source := history.Of([]history.Span{{ID: 1, Start: 0}, {ID: 2, Start: 10}, {ID: 3, Start: 20}}, 30)
	restored := history.Of([]history.Span{{ID: 1, Start: 0}, {ID: 4, Start: 10}}, 30)
	adopt := func(shard *Shard) *Pending { return shard.Adopt(id, -1) }
	if err := errors.Join(
		s.want("the new partition", s.ask(s.leader(), time.Second, adopt), wire.ErrNone),
		s.want("the start of the import", step(0, history.History{}), wire.ErrNone),
		s.want("the first step", step(15, source), wire.ErrNone),
		s.want("a step of a restored source", step(25, restored), wire.ErrInvalidRequest),
		s.want("the second step", step(25, source), wire.ErrNone),
		s.want("a step beyond the known history", step(40, source), wire.ErrNone),
	); err != nil {
		return err
	}
	h, err := s.historyOf(id)
	want := slices.Concat(source.Spans, []history.Span{{ID: history.NoID, Start: 30}})
	if err == nil && (h.End != 40 || !slices.Equal(h.Spans, want)) {
		return fmt.Errorf("got the history %v, want %v up to offset 40", h, want)
	}
	return err
}
