package mirror

import (
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
)

// inheritedConfigs are the group configs for which the source's default is copied if it differs from this cluster's,
// because they decide when a job is repeated or given up.
var inheritedConfigs = []string{"share.delivery.count.limit", "share.record.lock.duration.ms"}

// shareGroup is a share group of the source with its configs.
type shareGroup struct {
	source.Group
	// configs make the group behave here as it does at the source. unread is why they are unknown.
	configs config.Map
	unread  error
}

func (g *shareGroup) letterTopic() string { return g.configs[config.DeadLetterTopic] }

// shareGroups is one reading of the source's share groups.
type shareGroups struct {
	// mirrored has the groups whose configs the mirror carries, by ID. others read only topics that it leaves out.
	mirrored map[string]*shareGroup
	others   []source.Group
	// letters has the dead letter topics of the mirrored groups.
	letters map[string]bool
	// partial means that the source may have further groups.
	partial bool
}

// sorted returns the mirrored groups by ID.
func (x *shareGroups) sorted() (all []*shareGroup) {
	for _, id := range slices.Sorted(maps.Keys(x.mirrored)) {
		all = append(all, x.mirrored[id])
	}
	return all
}

// selector returns the test for the topics that the mirror copies: those of its pattern, and their dead letter topics.
func (s *syncer) selector() func(topic string) bool {
	named, _ := s.link.Selector()
	whole := adminapi.MirrorLink{Exclude: s.link.Exclude, FailedOver: s.link.FailedOver}
	permitted, _ := whole.Selector()
	return func(topic string) bool { return named(topic) || (s.shares.letters[topic] && permitted(topic)) }
}

// readShareGroups reads the share groups of the mirror's topics. It reports no failure of the listing, because the
// copy of the offsets meets the same one.
func (s *syncer) readShareGroups(at *source.Cluster) {
	s.shares = shareGroups{mirrored: map[string]*shareGroup{}, letters: map[string]bool{}}
	s.shares.partial = lacksCoordinator(at)
	for _, broker := range at.Brokers {
		some, err := s.client.ShareGroups(broker, s.link.groupFilter())
		if err != nil {
			s.shares.partial = true
			some = slices.DeleteFunc(some, func(g source.Group) bool { return len(g.Topics) == 0 }) // it may have some
		}
		s.shares.others = append(s.shares.others, some...)
	}
	// A dead letter topic can have a share group too, so each pass may select more.
	for len(s.shares.others) > 0 {
		wanted := s.wanted(at)
		var found, rest []source.Group
		for _, g := range s.shares.others {
			awaitsTopic := len(g.Topics) == 0 && s.link.Topics == ""
			if awaitsTopic || slices.ContainsFunc(g.Topics, inSorted(wanted)) {
				found = append(found, g)
			} else {
				rest = append(rest, g)
			}
		}
		if len(found) == 0 {
			return
		}
		s.shares.others = rest
		for _, g := range s.describeShareGroups(found) {
			s.shares.mirrored[g.ID] = g
			if name := g.letterTopic(); name != "" {
				s.shares.letters[name] = true
			}
		}
	}
}

func inSorted(names []string) func(string) bool {
	return func(name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
}

func lacksCoordinator(at *source.Cluster) bool {
	leaderless := func(p source.Partition) bool { return p.Leader == "" }
	return slices.ContainsFunc(at.Topic(core.OffsetsTopic).Partitions, leaderless)
}

func (s *syncer) describeShareGroups(groups []source.Group) (all []*shareGroup) {
	described := s.client.GroupConfigs(source.SortedIDs(groups))
	here := s.broker.Layers(s.broker.Store.Catalog())
	for _, g := range groups {
		all = append(all, &shareGroup{g, groupOverrides(here, described[g.ID].Values), described[g.ID].Err})
	}
	return all
}

// groupOverrides returns a group's own configs, and those of inheritedConfigs that differ here and are valid here.
func groupOverrides(here config.Layers, there []source.Config) config.Map {
	all := config.Map{}
	for _, c := range there {
		if canonical, valid := canonicalGroupConfig(c.Name, c.Value); valid {
			c.Value = canonical
		}
		inherited := slices.Contains(inheritedConfigs, c.Name) && here.Group(nil).String(c.Name) != c.Value
		if c.Override || (inherited && here.CheckGroup(config.Map{c.Name: c.Value}) == nil) {
			all[c.Name] = c.Value
		}
	}
	return all
}

func canonicalGroupConfig(name, value string) (canonical string, valid bool) {
	key := config.GroupKey(name)
	if key == nil {
		return "", false
	}
	canonical, err := key.Canonical(value)
	return canonical, err == nil
}

// addGroupSettings adds the configs of the mirrored share groups to the source's settings. exported is the source's
// metadata if it has sent all of its settings, or nil. That also has the groups whose configs may not be described.
func (s *syncer) addGroupSettings(there map[string]setting, exported *catalog.Image) {
	for _, g := range s.shares.sorted() {
		if exported != nil && g.unread != nil {
			g.configs, g.unread = config.Map{}, nil
			for _, c := range exported.Configs(catalog.ResourceGroup, g.ID) {
				g.configs[c.Name] = c.Value
			}
		}
		for _, name := range slices.Sorted(maps.Keys(g.configs)) {
			if value, valid := canonicalGroupConfig(name, g.configs[name]); valid {
				there[groupSettingKey(g.ID, name)] = groupSetting(g.ID, catalog.Config{Name: name, Value: value})
			}
		}
	}
}

// knowsSetting reports whether this round has read the source's value of a setting, or seen that it has none.
func (s *syncer) knowsSetting(key string, exported bool) bool {
	id, name, ofGroup := parseGroupSettingKey(key)
	if !ofGroup {
		return exported
	}
	if g := s.shares.mirrored[id]; g != nil {
		return g.unread == nil
	}
	needsListing := slices.Contains(inheritedConfigs, name) || needsGrant(name)
	return exported && !(s.shares.partial && needsListing)
}
