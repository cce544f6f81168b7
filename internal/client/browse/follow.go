package browse

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"millrace/internal/system/ctxtime"
)

// followInterval is the pause between two looks at the ends of the partitions.
const followInterval = 300 * time.Millisecond

// Follow reports new records until ctx ends or report fails. The query's Start must be End. Each update has the newest matches
// first, and as many as the budget allows; older ones are skipped.
func (s *Search) Follow(ctx context.Context, b Budget, report func(Update) error) error {
	positions := s.Progress().Cursor.Positions
	for {
		starts, ends, err := s.bounds(ctx)
		if err != nil {
			return err
		}
		s.scans, s.unlisted, s.awaited = nil, nil, nil
		for _, p := range s.partitions() {
			end, ok := ends[p]
			if !ok {
				s.unlisted = append(s.unlisted, p)
				continue
			}
			if _, ok := positions[p]; !ok && !s.isNew(p) { // it was unavailable at first
				positions[p] = end
			}
			deleted := max(starts[p]-positions[p], 0)
			positions[p] += deleted
			s.totals.Skipped += deleted
			s.scans = append(s.scans, &scan{partition: p, low: min(positions[p], end), high: end})
		}
		var matches []Match
		err = s.Run(ctx, b, func(u Update) error {
			matches = append(matches, u.Matches...)
			return nil
		})
		if errors.Is(err, ErrBusy) {
			continue
		} else if err != nil {
			return err
		}
		u := s.Progress()
		s.totals = u.Cursor
		s.totals.Skipped += u.Remaining
		for p, end := range ends {
			positions[p] = max(positions[p], end)
		}
		slices.SortStableFunc(matches, func(a, b Match) int { return b.Timestamp.Compare(a.Timestamp.Time) })
		u.Matches, u.Remaining, u.Waiting, u.Cursor = matches, 0, false, s.totals
		u.Cursor.Positions = maps.Clone(positions)
		if err := report(u); err != nil {
			return err
		}
		if err := ctxtime.Sleep(ctx, followInterval); err != nil {
			return err
		}
	}
}
