package mirror

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// returnPatience is how long a join of a released group waits for the source. A release does not depend on it.
const returnPatience = 2 * time.Second

// checkReturns ends the releases of a joining group that has gone back to a source as a whole. The controller's next
// round would be too late, since the group would have a member here by then.
func (s *Service) checkReturns(c *core.Request, id string) {
	image := s.broker.Store.Catalog()
	for _, l := range s.rollingIn(image) {
		key := releaseKey(l.Name, id)
		if !l.rolls() || !image.HasDocument(key) {
			continue
		}
		check := func() error { return s.holdIfReturned(image, l.Link, id) }
		job := fmt.Sprint(key, "/", int64(c.Arrived)/int64(time.Second)) // members that join together share one
		for done := false; !done && c.Now().Sub(c.Arrived) < returnPatience && !s.tasks.Tasks().Stopped(); {
			c.Blocked(func() { _, done = s.returns().Poll(job, check) }) // after an error, the release stands
		}
	}
}

// holdIfReturned deletes the release of a group that has members at the source, and none here.
func (s *Service) holdIfReturned(image *catalog.Image, l *Link, id string) error {
	deadline := s.now().Add(returnPatience)
	if occupied, err := s.occupiedHere(id); occupied || err != nil {
		return err
	}
	client := s.client(s.tasks.Tasks(), l.Source)
	defer client.Close()
	client.Timeout = returnPatience
	if _, err := client.Metadata([]string{}); err != nil {
		return err
	}
	coordinator, err := client.Coordinator(id)
	if err != nil {
		return err
	}
	found, err := client.Groups(coordinator, func(other string) bool { return other == id }, true)
	if err != nil || len(found) == 0 || !found[0].Active || s.now() >= deadline { // the join has gone ahead by then
		return err
	}
	key := releaseKey(l.Name, id)
	return s.broker.Change(catalog.SetDocument{Key: key, Version: image.Document(key, new(release))})
}

// occupiedHere reports whether a group that this broker coordinates has members.
func (s *Service) occupiedHere(id string) (bool, error) {
	c, err := s.atCoordinator(group.PartitionOf(id, int32(max(s.groups.Partitions(), 1))))
	if err != nil {
		return false, err
	}
	q := &group.ReadersRequest{}
	a := awaitGroup[*group.ReadersResponse](c, q, c.ask(q))
	occupied := func(g group.Reader) bool { return g.Group == id && g.Members > 0 }
	return slices.ContainsFunc(a.Groups, occupied), a.Error.Err()
}
