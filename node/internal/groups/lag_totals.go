package groups

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
)

// GroupLag is a group's lag over several partitions.
type GroupLag = adminapi.GroupLag

// SumLag sums the selected partitions of each group, and returns the groups with the most lag first. lags are sorted by group.
func SumLag(lags []PartitionLag, selected func(*PartitionLag) bool) []GroupLag {
	var sums []GroupLag
	for i := range lags {
		l := &lags[i]
		if !selected(l) {
			continue
		}
		if len(sums) == 0 || sums[len(sums)-1].Group != l.Group {
			sums = append(sums, GroupLag{Group: l.Group})
		}
		sum := &sums[len(sums)-1]
		sum.Records, sum.Seconds = sum.Records+max(l.Records(), 0), max(sum.Seconds, l.Seconds)
		sum.Incomplete = sum.Incomplete || l.Records() < 0
	}
	slices.SortFunc(sums, func(a, b GroupLag) int {
		return cmp.Or(cmp.Compare(b.Records, a.Records), cmp.Compare(a.Group, b.Group))
	})
	return sums
}

// LastLag returns the result of the last periodic measurement.
func (s *Service) LastLag() *LagReport { return s.report.Load() }

// cheapOffsets is the number of partitions of groups up to which a request may have the lag measured anew.
const cheapOffsets = 500

// CurrentLag measures the lag now if that is cheap, and is LastLag otherwise.
func (s *Service) CurrentLag() *LagReport {
	if last := s.LastLag(); len(last.Lags) > cheapOffsets {
		return last
	}
	return s.NewLagMeter().Round()
}
