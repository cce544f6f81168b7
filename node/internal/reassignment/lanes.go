package reassignment

import (
	"slices"

	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/host"
)

// spreadLanes proposes reassignments between lanes, unless balancing is paused. It reports whether any were needed.
func (s *Service) spreadLanes(image *catalog.Image, ready func(node int32) bool) bool {
	b := s.broker
	if !b.Layers(image).Bool(EnableConfig) {
		return false
	}
	moves := balance.SpreadLanes(image, ready)
	if len(moves) == 0 {
		return false
	}
	c := catalog.SpreadPartitions{Token: b.Topics.NewID(), Begun: b.Host.Clock.Wall().UnixMilli(), Partitions: moves}
	s.propose(c, catalog.SpreadReason, len(moves))
	return true
}

// acceptsLaneMoves reports whether a broker is up, and had enough disk space in the last survey.
func (s *Service) acceptsLaneMoves(node int32) bool {
	accepts := func(l balance.Load) bool { return l.Node == node && l.AcceptsLaneMoves() }
	return s.broker.Store.Alive(node) && slices.ContainsFunc(s.survey.Load().loads, accepts)
}

// spreadOwnLanes is spreadLanes for a single broker, which takes no surveys. It returns when to try again if the metadata
// does not change.
func (s *Service) spreadOwnLanes(image *catalog.Image) host.Instant {
	retryAt := host.Never
	s.spreadLanes(image, func(int32) bool {
		retryAt = s.broker.Host.Clock.Now().Add(surveyEvery)
		usage, err := s.broker.Store.DiskUsage()
		return err == nil && balance.Load{Total: usage.Total, Free: usage.Free}.AcceptsLaneMoves()
	})
	return retryAt
}
