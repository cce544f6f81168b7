package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
)

// takeover records what failovers have taken over from one cluster. It outlives their mirrors, because a failback needs it.
type takeover struct {
	Topics []takenTopic
	ACLs   []datedACL
	// Settings has the time of the failover for the keys of users, quotas and group configs.
	Settings map[string]int64
	// Schema ids up to SourceIDs are the other cluster's. The later ones are this one's since SchemasSince.
	SourceIDs    int32
	SchemasSince int64

	key     string
	version uint64
}

type takenTopic struct {
	Name       string
	ID, Source catalog.ID
}

type datedACL struct {
	access.Entry
	Since int64
}

func takeoverFrom(image *catalog.Image, cluster string) *takeover {
	t := &takeover{key: "takeover/" + cluster, Settings: map[string]int64{}}
	t.version = image.Document(t.key, t)
	return t
}

// takeover returns the record for the mirror's source. It starts afresh once all its topics were deleted or have returned.
func (l *Link) takeover(image *catalog.Image) *takeover {
	t := takeoverFrom(image, l.Source.ClusterID)
	if len(t.Topics) == 0 || len(l.FailedOver) > 0 || slices.ContainsFunc(t.Topics, func(taken takenTopic) bool {
		topic, exists := image.TopicByID(taken.ID)
		return exists && l.isLocal(image, topic)
	}) {
		return t
	}
	return &takeover{key: t.key, version: t.version, Settings: map[string]int64{}}
}

func (t *takeover) command() catalog.Command { return catalog.NewDocument(t.key, t.version, t) }

// cutover is the document catalog.TopicCutover.
type cutover struct {
	adminapi.MirrorCutover
	// ReplacedBefore, from level 9 on, is set if a mirror has replaced the topic's records with those of another topic of its
	// name. Lost topics with a lower number are those of the former one, although the topic here has kept its ID.
	ReplacedBefore uint64 `json:",omitempty"`

	key     string
	version uint64
}

// untilFailover is cutover.ReplacedBefore while the mirror is still setting records aside.
const untilFailover = math.MaxUint64

func cutoverOf(image *catalog.Image, topic catalog.ID) *cutover {
	c := &cutover{key: catalog.TopicCutover + topic.String()}
	c.version = image.Document(c.key, c)
	return c
}

func (c *cutover) command() catalog.Command { return catalog.NewDocument(c.key, c.version, c) }

// offsetAt returns a partition's entry in a list of a cutover. A partition that was added later began at 0.
func offsetAt(offsets []int64, index int32) int64 {
	if int(index) < len(offsets) {
		return offsets[index]
	}
	return 0
}

func (s *Service) serveHistory(c *core.Request, q *adminapi.MirrorHistoryRequest) (*adminapi.MirrorHistory, error) {
	defer c.EndWait(c.BeginWait())
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	h := &adminapi.MirrorHistory{Topics: map[string]adminapi.MirrorTopicHistory{}}
	for _, name := range q.Topics {
		if t, ok := image.Topic(name); ok && c.Allowed(core.OnTopic(access.Describe, name)) {
			if x := image.ImportOf(t.ID); x.Mirror != "" || x.Owner.Since > 0 {
				h.Topics[name] = adminapi.MirrorTopicHistory{Owner: x.Owner, Mirroring: x.Active, Cutover: cutoverOf(image, t.ID).MirrorCutover}
			}
		}
	}
	taken := takeoverFrom(image, q.TakenFrom)
	h.Settings = slices.Sorted(maps.Keys(taken.Settings))
	for _, a := range taken.ACLs {
		h.ACLs = append(h.ACLs, a.Entry)
	}
	for _, t := range taken.Topics {
		if _, exists := image.Topic(t.Name); !exists {
			h.Deleted = append(h.Deleted, t.Source)
		}
	}
	for _, name := range linkNames(image) {
		if l, _ := linkOf(image, name); l.Source.ClusterID == q.TakenFrom && !l.Ended {
			h.Copies = append(h.Copies, copiedACLs(image, name)...)
		}
	}
	return h, nil
}

// readHistory asks the source for its record of some topics. That of Kafka is empty.
func (s *syncer) readHistory(topics []string) error {
	q := &adminapi.MirrorHistoryRequest{Topics: topics, TakenFrom: s.broker.Store.Catalog().ClusterID}
	h, err := adminapi.CallMirrorHistory.Invoke(s.client.SendAdmin, q)
	s.history, s.millrace = *cmp.Or(h, &adminapi.MirrorHistory{}), err == nil
	if source.Unavailable(err) {
		return nil
	}
	return err
}

// sourceOwns returns the command that records the source as the owner of a topic.
func (s *syncer) sourceOwns(id catalog.ID, name string) catalog.Command {
	return catalog.SetOwner{Topic: id, Owner: catalog.Ownership{
		Cluster: s.link.Source.ClusterID, Since: s.wall(), Failovers: s.history.Topics[name].Owner.Failovers, Millrace: s.millrace,
	}}
}

// runOwners lists the records of ownership that concern a mirror.
func (s *Service) runOwners(image *catalog.Image, q *adminapi.MirrorRequest, r *Report) error {
	l, err := linkOf(image, q.Name)
	if err != nil {
		return err
	}
	add := func(kind, name string, here bool, since int64) {
		o := adminapi.MirrorOwner{Kind: kind, Name: name, Cluster: l.Source.ClusterID, Here: here}
		if here {
			o.Cluster = image.ClusterID
		}
		if since > 0 {
			o.Since = time.UnixMilli(since).UTC()
		}
		r.Owners = append(r.Owners, o)
	}
	taken := l.takeover(image)
	for t, x := range topicsOf(image, l.Name) {
		add("topic", t.Name, !x.Active && !x.Owner.Fenced, x.Owner.Since)
		if t.Name == catalog.SchemasTopic && x.Active {
			add("schema ids", "all", false, x.Owner.Since)
			taken.SchemasSince = 0
		}
	}
	if taken.SchemasSince > 0 {
		add("schema ids", fmt.Sprint("up to ", taken.SourceIDs), false, 0)
		add("schema ids", fmt.Sprint("above ", taken.SourceIDs), true, taken.SchemasSince)
	}
	var dates map[string]int64
	image.Document(aclsPrefix+l.Name, &dates)
	for _, e := range copiedACLs(image, l.Name) {
		add("acl", e.String(), false, dates[aclOf(l.Name, e).ID.String()])
	}
	for _, a := range taken.ACLs {
		if image.Entries.Has(a.Entry) {
			add("acl", a.Entry.String(), true, a.Since)
		}
	}
	copied, _ := copiedSettings(image, l.Name)
	present := settingsOf(image, &Link{})
	for _, key := range slices.Sorted(maps.Keys(present)) {
		if was, ok := copied[key]; ok {
			add("setting", key, taken.Settings[key] > 0 || was.Digest != present[key].digest(), max(was.Since, taken.Settings[key]))
		}
	}
	r.Subscriptions, _ = uncommittedSubscriptions(image, l.Name)
	found, err := s.newSyncer(l).askCoordinators(followRequest{DryRun: true})
	for _, o := range found.Offsets {
		add("offset", fmt.Sprintf("%s %s:%d", o.Group, o.Topic, o.Partition), o.Owner > group.OwnerSource, o.Since)
	}
	return err
}
