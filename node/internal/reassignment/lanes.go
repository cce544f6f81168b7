package reassignment

import (
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
)

// spreadLanes proposes reassignments between lanes, unless balancing is paused. It reports whether any were needed.
func (s *Service) spreadLanes(image *catalog.Image, ready func(node int32) bool) bool {
	b := s.broker
	if !b.Layers(image).Bool(adminapi.BalanceConfig) {
		return false
	}
	return s.changeLanes(balance.SpreadLanes(image, ready), catalog.SpreadReason)
}

// reroute proposes the reassignments that a changed replication.route needs, even if balancing is paused. It reports
// whether any were needed.
func (s *Service) reroute(image *catalog.Image) bool {
	return s.changeLanes(balance.Reroute(image, s.acceptsLaneMoves), "their topics need another replication route")
}

// routeChanged reports whether a topic needs another route in the second of two images.
func routeChanged(before, after *catalog.Image) (changed bool) {
	ordered.Diff(before.Topics, after.Topics, func(_ ordered.String, was, is **catalog.Topic) {
		if was != nil && is != nil && before.RouteOf(*was) != after.RouteOf(*is) {
			changed = true
		}
	})
	ordered.Diff(before.Documents, after.Documents, func(key ordered.String, _, _ **catalog.Document) {
		changed = changed || strings.HasPrefix(string(key), catalog.RouteLimited)
	})
	return changed || before.DefaultRoute() != after.DefaultRoute()
}

func (s *Service) changeLanes(moves []catalog.LaneMove, reason string) bool {
	if len(moves) == 0 {
		return false
	}
	b := s.broker
	c := catalog.SpreadPartitions{Token: b.Topics.NewID(), Begun: b.Host.Clock.Wall().UnixMilli(), Partitions: moves}
	s.propose(c, reason, len(moves))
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
