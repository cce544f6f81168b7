package transactions

import (
	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// failedOverTopics returns the topics whose partitions an unplanned failover may have cut off at different moments,
// as far as the client may describe them.
func failedOverTopics(c *core.Request, image *catalog.Image) (names []string) {
	for _, t := range image.Topics.All {
		key := catalog.TopicCutover + t.ID.String()
		if image.ImportOf(t.ID).Active || !image.HasDocument(key) {
			continue
		}
		var cutover adminapi.MirrorCutover
		image.Document(key, &cutover)
		if !cutover.Planned && c.Allowed(core.OnTopic(access.Describe, t.Name)) {
			names = append(names, t.Name)
		}
	}
	return names
}
