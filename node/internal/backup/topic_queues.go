package backup

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/queue"
)

// checkQueues refuses the restore of one topic under its own name if its workers would find it in a cluster that lacks
// the configs or the dead letter topic of their share group. The cluster that has made the backup still has those.
func (r *restoration) checkQueues() error {
	image := r.broker.Store.Catalog()
	if r.q.Topic == "" || r.targetName() != r.q.Topic || r.earlier != nil || r.m.Cluster == image.ClusterID {
		return nil
	}
	saved := r.savedSettings()
	for _, group := range r.m.Topics[0].shareGroups() {
		lacking := lackingOfQueue(image, saved, group)
		if lacking == "" {
			continue
		}
		text := fmt.Sprintf("share group %q has a queue in %s, but this cluster lacks %s", group, r.q.Topic, lacking)
		if !r.q.AcceptLoss {
			return fmt.Errorf("%s: restore the records under another name with --as, or add --accept-loss "+
				"and run `millrace queue create` before a worker starts", text)
		}
		r.warn("%s", text)
	}
	return nil
}

// savedSettings returns the settings of the backup, or nil if they cannot be read, as without the key.
func (r *restoration) savedSettings() *catalog.Image {
	records, err := r.m.open(r.keyFor(r.m, r.q.Key))
	if err != nil {
		return nil
	}
	saved, err := catalog.Restore(records, level.Newest)
	if err != nil {
		return nil
	}
	return saved
}

// shareGroups returns the sorted groups that had a queue in the topic at the backup.
func (t *storedTopic) shareGroups() []string {
	groups := map[string]bool{}
	for _, p := range t.Stored {
		if set, err := queue.DecodeSet(p.Queues); err == nil {
			for group := range set.All {
				groups[group] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(groups))
}

// lackingOfQueue names what a share group had in a backup and lacks here, or returns "". saved may be nil.
func lackingOfQueue(here, saved *catalog.Image, group string) string {
	own := here.Configs(catalog.ResourceGroup, group)
	if saved == nil && len(own) == 0 {
		return "any configs that the group had"
	}
	if saved != nil {
		for _, c := range saved.Configs(catalog.ResourceGroup, group) {
			if _, set := own.Get(c.Name); !set {
				return "its config " + c.Name + "=" + c.Value
			}
		}
	}
	letters, _ := own.Get(config.DeadLetterTopic)
	if _, exists := here.Topic(letters); letters != "" && !exists {
		return "its dead letter topic " + letters
	}
	return ""
}
