package mirror

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/mirror/source"
	"millrace/node/level"
)

// lostOrders describes the share groups that keep the order of each key at the source, and would not here. Only a mirror of a whole
// cluster copies group configs, and not this one below its feature level.
func (s *syncer) lostOrders(groups []source.Group) (texts []string) {
	image := s.broker.Store.Catalog()
	var unordered []string
	existsHere := func(o source.Offset) bool {
		_, exists := image.Topic(o.Topic)
		return exists
	}
	for _, g := range groups {
		order, _ := image.Configs(catalog.ResourceGroup, g.ID).Get(config.ShareOrder)
		if g.Share && order != "key" && slices.ContainsFunc(g.Offsets, existsHere) {
			unordered = append(unordered, g.ID)
		}
	}
	if !s.millrace || len(unordered) == 0 {
		return nil
	}
	action := "set " + config.ShareOrder + "=key for it here before its workers start"
	if image.Level() < level.Nine {
		action = fmt.Sprintf("run `%s` here, and %s", level.Finish, action)
	}
	there, err := s.client.GroupConfig(unordered, config.ShareOrder)
	if err != nil {
		s.notef("it is unknown whether all share groups have the source's %s: %v", config.ShareOrder, err)
	}
	for _, id := range unordered {
		if there[id] == "key" {
			texts = append(texts, fmt.Sprintf("share group %q keeps the order of each key at the source, but not here: %s", id, action))
		}
	}
	return texts
}
