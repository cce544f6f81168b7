package group

// ObserveRequest collects metrics for all of a coordinator's groups: their counts, and their committed
// offsets, from which the broker computes consumer lag. Most limits the number of offsets.
type ObserveRequest struct {
	Most int
	// Readers asks for the groups' members and subscriptions too.
	Readers bool
	// Groups, if not nil, limits the response to the offsets and readers of these groups, in this order.
	Groups []string
	// Rank asks for Counts, Joined and Ranked only.
	Rank bool
}

// ObserveResponse is the response to an ObserveRequest.
type ObserveResponse struct {
	Error  ErrorCode
	Counts []Counted
	// Offsets are sorted by group, topic and partition; Omitted is how many did not fit.
	Offsets []StoredOffset
	Omitted int
	Readers []Reader
	// Joined are the groups that have members, sorted.
	Joined []string
	// Ranked has all groups in the order of CompareActivity. It is shared, and must not be modified.
	Ranked []Activity
}

// Counted is the number of groups with a given type and state.
type Counted struct {
	Type, State string
	Groups      int
}

// StoredOffset is a committed offset.
type StoredOffset struct {
	Group, Topic string
	Partition    int32
	Offset       int64
}

func (*ObserveRequest) request()   {}
func (*ObserveResponse) response() {}

// maxStoryOffsets bounds the offsets that are told of one group.
const maxStoryOffsets = 10_000

// observe handles ObserveRequest.
func (c *Coordinator) observe(r *ObserveRequest) *ObserveResponse {
	if r.Groups != nil {
		return c.observeGroups(r)
	}
	out := &ObserveResponse{}
	c.countGroups(out)
	if r.Rank {
		out.Ranked = c.ranked()
		return out
	}
	if r.Readers {
		out.Readers = c.subscribers()
	}
	for i := range out.Readers {
		out.Readers[i].CommitAges = c.commitAges(out.Readers[i].Group)
	}
	for _, id := range sortedKeys(c.journal.image.offsets) {
		if len(out.Offsets) < r.Most {
			out.Offsets = c.offsetsOf(out.Offsets, id, r.Most)
		}
	}
	if len(out.Offsets) < r.Most {
		return out
	}
	for _, topics := range c.journal.image.offsets { //host:ordered they are only counted
		for _, partitions := range topics {
			out.Omitted += len(partitions)
		}
	}
	out.Omitted -= len(out.Offsets)
	return out
}

// offsetsOf appends a group's committed offsets until there are most of them.
func (c *Coordinator) offsetsOf(list []StoredOffset, groupID string, most int) []StoredOffset {
	for _, k := range c.journal.image.offsets.keys(groupID) {
		if len(list) >= most {
			break
		}
		if v, _ := c.journal.image.offsets.get(k); !c.topics.missing(k.topic, v.topicID) {
			list = append(list, StoredOffset{groupID, k.topic, k.partition, v.offset})
		}
	}
	return list
}
