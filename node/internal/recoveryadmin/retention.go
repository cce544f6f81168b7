package recoveryadmin

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

func listPaused(c *core.Request, _ *struct{}) (*adminapi.PausedTopics, error) {
	image, failed := c.LinearizableCatalog(c.ChangeDeadline(0))
	if image == nil {
		return nil, core.ResultError(failed)
	}
	names := slices.DeleteFunc(image.UnreviewedNames(), func(name string) bool {
		return !c.Allowed(core.OnTopic(access.DescribeConfigs, name))
	})
	slices.Sort(names)
	return &adminapi.PausedTopics{Topics: names}, nil
}

// resumeRetention ends the review of topics. It changes nothing unless all exist, and the client may configure them.
func resumeRetention(c *core.Request, q *adminapi.PausedTopics) (*adminapi.PausedTopics, error) {
	deadline := c.ChangeDeadline(0)
	image, failed := c.LinearizableCatalog(deadline)
	if image == nil {
		return nil, core.ResultError(failed)
	}
	var changes []core.CatalogChange
	for _, name := range slices.Compact(slices.Sorted(slices.Values(q.Topics))) {
		needs := []core.Permission{core.OnTopic(access.AlterConfigs, name)}
		if code := c.Authorize(needs...); code != wire.ErrNone {
			return nil, code
		}
		t, exists := image.Topic(name)
		if !exists {
			return nil, adminapi.Errorf(wire.ErrResourceNotFound, "there is no topic %.250q", name)
		}
		if image.AwaitsReview(t.ID) {
			changes = append(changes, core.CatalogChange{Command: image.EndReview(t.ID), Any: needs})
		}
	}
	for _, result := range c.ChangeCatalogAll(changes, deadline) {
		// A conflict means that another request has removed the mark, since only an offline recovery writes one.
		if result.Error != wire.ErrNone && result.Error != catalog.Conflict {
			return nil, core.ResultError(result)
		}
	}
	if len(changes) > 0 {
		unmarkPurged(c.Broker, image)
	}
	return q, nil
}

// unmarkPurged removes the marks of topics that no longer exist. They pause nothing, so a failure is ignored.
func unmarkPurged(b *core.Broker, image *catalog.Image) {
	var changes []core.CatalogChange
	for id := range image.Unreviewed {
		if _, stored := image.StoredTopic(id); !stored {
			changes = append(changes, core.CatalogChange{Command: image.EndReview(id)})
		}
	}
	c := b.InternalRequest()
	c.ChangeCatalogAll(changes, c.ChangeDeadline(0))
}
