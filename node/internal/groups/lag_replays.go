package groups

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/group"
)

// withoutReplays removes the offsets of the groups that hold the positions of replays. Such an offset also lies before
// dead letters that were replayed, so its distance from the end is no lag (decision 148).
func withoutReplays(image *catalog.Image, readers []group.Reader, offsets []group.StoredOffset) []group.StoredOffset {
	isReplay := map[string]bool{}
	for _, r := range readers {
		queue, named := adminapi.ReplayedGroup(r.Group)
		if !named {
			continue
		}
		// A position that no replay has joined, as after a reset, has no protocol type.
		letters, _ := image.Configs(catalog.ResourceGroup, queue).Get(config.DeadLetterTopic)
		unjoined := r.Type == "classic" && r.Protocol == "" && letters != ""
		isReplay[r.Group] = r.Protocol == adminapi.ReplayProtocol || unjoined
	}
	return slices.DeleteFunc(offsets, func(o group.StoredOffset) bool { return isReplay[o.Group] })
}
