package mirror

import (
	"errors"
	"maps"
	"slices"
	"strconv"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/holdgrant"
	"millrace/node/internal/mirror/source"
)

// A retention hold and copies in dead letters apply only where they are permitted (decision 101). Without a record
// they apply in all topics, so a mirror copies the record in the same change as the config.

// unknownSetter stands for the principal that has configured copies at a source which does not record it.
var unknownSetter = &access.Who{Principals: []string{"Mirror:source"}}

func needsGrant(name string) bool {
	return name == config.ShareRetentionHold || name == config.DeadLetterCopies
}

// serveGrants runs at the source. A principal with ALL gets the groups' configs from serveSettings anyway.
func (s *Service) serveGrants(
	c *core.Request, q *adminapi.MirrorGrantsRequest,
) (*adminapi.MirrorGrantsResponse, error) {
	image, r := c.LatestCatalog(), &adminapi.MirrorGrantsResponse{}
	exports := c.Allowed(core.OnCluster(access.All))
	for _, g := range q.Groups {
		if !exports && !c.Authorized(core.OnGroup(access.DescribeConfigs, string(g.Group))) {
			return nil, wire.ErrGroupAuthorizationFailed
		}
		r.Groups = append(r.Groups, s.grantsOf(c, image, g))
	}
	return r, nil
}

// grantsOf returns a group's records, without the topics that the client may not describe.
func (s *Service) grantsOf(
	c *core.Request, image *catalog.Image, q adminapi.MirrorGroupTopics,
) (r adminapi.MirrorGrants) {
	if s.broker.Rules == nil {
		return r
	}
	group := string(q.Group)
	hidden := func(topic string) bool { return !c.Allowed(core.OnTopic(access.Describe, topic)) }
	if hold, recorded := holdgrant.Load(image, group, s.broker.ConfiguredHold(image, group), nil); recorded {
		maps.DeleteFunc(hold.Topics, func(topic string, _ int64) bool { return hidden(topic) })
		r.Hold = &adminapi.MirrorHoldGrant{Setter: hold.Setter, Topics: hold.Topics}
	}
	if setter, topics := holdgrant.LoadCopies(image, group); setter != nil {
		permitted := slices.DeleteFunc(q.Topics, func(topic string) bool {
			_, exists := image.Topic(topic)
			return !exists || s.broker.CopiesDenied(image, group, topic)
		})
		topics = slices.DeleteFunc(append(topics, permitted...), hidden)
		r.Copies = &adminapi.MirrorCopiesGrant{Setter: setter, Topics: topics}
	}
	return r
}

// groupGrants is what the source permits the configs of one group.
type groupGrants struct {
	adminapi.MirrorGrants
	hold int64
}

// readGrants returns the grants of the groups that have a hold or copies among the source's settings, by ID.
func (s *syncer) readGrants(at *source.Cluster, there map[string]setting) (map[string]*groupGrants, error) {
	all := map[string]*groupGrants{}
	var groups []adminapi.MirrorGroupTopics
	for _, key := range slices.Sorted(maps.Keys(there)) {
		if id, name, _ := parseGroupSettingKey(key); needsGrant(name) && all[id] == nil {
			hold, _ := strconv.ParseInt(there[groupSettingKey(id, config.ShareRetentionHold)].value, 10, 64) // or 0
			all[id] = &groupGrants{hold: hold}
			groups = append(groups, adminapi.MirrorGroupTopics{Group: []byte(id), Topics: s.shares.topicsOf(id)})
		}
	}
	for some := range slices.Chunk(groups, adminapi.MaxMirrorGrants) {
		r, err := adminapi.CallMirrorGrants.Invoke(s.client.SendAdmin, &adminapi.MirrorGrantsRequest{Groups: some})
		switch {
		case source.Unavailable(err):
			return all, s.observeGrants(at, all)
		case err != nil:
			return nil, err
		case len(r.Groups) != len(some):
			return nil, errors.New("the source has left the permissions of a group out of its response")
		}
		for i, g := range some {
			all[string(g.Group)].MirrorGrants = r.Groups[i]
		}
	}
	return all, nil
}

// observeGrants fills in the grants from a source that does not send its records: Kafka, or release 0.7.0.
func (s *syncer) observeGrants(at *source.Cluster, grants map[string]*groupGrants) error {
	totals, err := s.client.QueueTotals(at)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(grants)) {
		grants[id].MirrorGrants = observedGrants(id, s.shares.topicsOf(id), grants[id].hold, totals)
	}
	return nil
}

func (x *shareGroups) topicsOf(id string) []string {
	if g := x.mirrored[id]; g != nil {
		return g.Topics
	}
	return nil
}

// observedGrants permits a group's present topics, except where the totals of its queues show that the source does not.
func observedGrants(id string, topics []string, hold int64, totals []adminapi.QueueTotals) adminapi.MirrorGrants {
	if len(topics) == 0 {
		return adminapi.MirrorGrants{}
	}
	r := adminapi.MirrorGrants{
		Hold:   &adminapi.MirrorHoldGrant{Topics: map[string]int64{}},
		Copies: &adminapi.MirrorCopiesGrant{Setter: unknownSetter, Topics: slices.Clone(topics)},
	}
	for _, topic := range topics {
		r.Hold.Topics[topic] = hold
	}
	for _, t := range totals {
		if t.Group == id && t.Hold != nil && !t.Hold.Capped {
			r.Hold.Topics[t.Topic] = t.Hold.Effective
		}
		if t.Group == id && t.CopiesDenied {
			r.Copies.Topics = slices.DeleteFunc(r.Copies.Topics, func(topic string) bool { return topic == t.Topic })
		}
	}
	return r
}

// dropIgnored removes the holds and copies that the source ignores in all of a group's topics from its settings. That
// is for a cluster which would apply them whatever their records say.
func (s *syncer) dropIgnored(image *catalog.Image, there map[string]setting, grants map[string]*groupGrants) {
	for _, g := range s.shares.sorted() {
		r := grants[g.ID]
		if r == nil || len(g.Topics) == 0 {
			continue
		}
		drop := func(name string, applies func(topic string) bool) {
			if key := groupSettingKey(g.ID, name); there[key].set != nil && !slices.ContainsFunc(g.Topics, applies) {
				s.notef("%s is not copied: the source ignores it for lack of permission", key)
				delete(there, key)
				delete(g.configs, name)
			}
		}
		drop(config.ShareRetentionHold, func(topic string) bool {
			t, exists := image.Topic(topic)
			capped := exists && s.broker.TopicConfig(image, t).MaxHoldBytes >= 0
			return r.Hold == nil || r.Hold.Topics[topic] > 0 || capped
		})
		drop(config.DeadLetterCopies, func(topic string) bool {
			return r.Copies == nil || slices.Contains(r.Copies.Topics, topic)
		})
	}
}

// grantCommands returns the commands that make the record of a copied setting equal to the source's, except for the
// topics that are owned here. r is nil if the source has neither a hold nor copies for the group.
func (s *syncer) grantCommands(image *catalog.Image, id, name string, r *groupGrants) []catalog.Command {
	if r == nil {
		r = &groupGrants{}
	}
	local := func(topic string) bool {
		t, exists := image.Topic(topic)
		return exists && s.link.isLocal(image, t)
	}
	if name == config.DeadLetterCopies {
		if r.Copies == nil {
			return holdgrant.ReplaceCopies(image, id, nil, nil)
		}
		_, kept := holdgrant.LoadCopies(image, id)
		kept = slices.DeleteFunc(kept, func(topic string) bool { return !local(topic) })
		topics := append(slices.DeleteFunc(slices.Clone(r.Copies.Topics), local), kept...)
		return holdgrant.ReplaceCopies(image, id, s.localWho(r.Copies.Setter), topics)
	}
	if r.Hold == nil || r.hold == 0 {
		return holdgrant.Replace(image, id, holdgrant.Record{})
	}
	record, _ := holdgrant.Load(image, id, s.broker.ConfiguredHold(image, id), nil)
	record.Bytes, record.Setter = r.hold, s.localWho(r.Hold.Setter)
	maps.DeleteFunc(record.Topics, func(topic string, _ int64) bool { return !local(topic) })
	for _, topic := range slices.Sorted(maps.Keys(r.Hold.Topics)) {
		if size := min(r.Hold.Topics[topic], r.hold); size > 0 && !local(topic) {
			record.Topics[topic] = size
		}
	}
	return holdgrant.Replace(image, id, record)
}

// localWho returns a client of the source under its names here.
func (s *syncer) localWho(who *access.Who) *access.Who {
	if who == nil {
		return nil
	}
	mapped, principal := &access.Who{Host: who.Host}, s.link.principalMapper()
	for _, name := range who.Principals {
		name, _ = principal(name)
		mapped.Principals = append(mapped.Principals, name)
	}
	return mapped
}
