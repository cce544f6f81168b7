package adminapi

// CallReaders returns the readers of topics that one broker knows: the groups that it coordinates, tables, and the mirrors of
// other clusters that fetch from it.
const CallReaders Call[ReadersRequest, ReadersReport] = "topic.readers"

// ReadersRequest names topics. Those that do not exist have no readers.
type ReadersRequest struct {
	Topics []string `json:"topics"`
	// DeletedID selects a deleted topic that is still kept, instead of the one that has its name now.
	DeletedID string `json:"deletedId,omitempty"`
	// Lag asks for the lag of consumer groups and streams groups.
	Lag bool `json:"lag,omitempty"`
}

// ReadersReport is one broker's response.
type ReadersReport struct {
	// Readers are by topic. Denied are the topics that the principal may not describe.
	Readers map[string][]Reader `json:"readers"`
	Denied  []string            `json:"denied,omitempty"`
	// Coordinators is the number of partitions of __consumer_offsets, and Answered are those whose groups are included.
	Coordinators int   `json:"coordinators"`
	Answered     []int `json:"answered,omitempty"`
	// Filtered is set if the broker coordinates a group that the principal may not describe.
	Filtered bool `json:"filtered,omitempty"`
	// MirrorsOmitted is set if the broker had too many fetching mirrors to remember them all.
	MirrorsOmitted bool `json:"mirrorsOmitted,omitempty"`
	// MirrorsUnseen are the topics with a replica on a broker that is down or has just started, and so cannot tell who fetched.
	MirrorsUnseen []string `json:"mirrorsUnseen,omitempty"`
}

// ReaderKind is a kind of reader, in the words that are shown to users.
type ReaderKind string

// The kinds of readers.
const (
	ReaderConsumerGroup ReaderKind = "consumer group"
	ReaderShareGroup    ReaderKind = "share group"
	ReaderStreamsGroup  ReaderKind = "streams group"
	ReaderTable         ReaderKind = "table"
	ReaderMirror        ReaderKind = "mirror"
)

// Reader is something that reads a topic.
type Reader struct {
	Kind ReaderKind `json:"kind"`
	// Name is a group id, or the topic of a table. For a mirror it is the address that it fetches from, which is empty without
	// DESCRIBE on the cluster.
	Name string `json:"name"`
	// Active is false for a group that has offsets in the topic, but no member that subscribes to it.
	Active bool `json:"active"`
	// Lag and LagSeconds cover the partitions whose lag is known. LagIncomplete is set if there are others.
	Lag           int64   `json:"lag"`
	LagSeconds    float64 `json:"lagSeconds,omitempty"`
	LagIncomplete bool    `json:"lagIncomplete"`
}
