package adminapi

import (
	"errors"
	"fmt"
	"strings"
)

// The calls for the copies of partitions that a broker has set aside. Each concerns only the broker that serves it.
const (
	// CallCopyList lists the copies whose topics the client may describe.
	CallCopyList Call[struct{}, BrokerCopies] = "copy.list"
	// CallCopyParts lists the files and remote extents of a copy, and CallCopyRead reads a page of one.
	CallCopyParts Call[CopyRequest, CopyParts]    = "copy.parts"
	CallCopyRead  Call[CopyReadRequest, CopyPage] = "copy.read"
	// CallCopyDiscard deletes a copy.
	CallCopyDiscard Call[CopyRequest, struct{}] = "copy.discard"
)

// BrokerCopies are the copies of one broker.
type BrokerCopies struct {
	Copies []Copy `json:"copies"`
	// Undecided are the topics with an old replica that the broker may yet set aside.
	Undecided []UndecidedTopic `json:"undecided,omitempty"`
	// Brokers are all that can have copies, including those that are down.
	Brokers []int32 `json:"brokers"`
	// AfterRecovery means that the cluster has had a recovery or an accepted loss.
	AfterRecovery bool `json:"afterRecovery,omitempty"`
}

// UndecidedTopic identifies a topic as a Copy does.
type UndecidedTopic struct {
	Topic   string `json:"topic,omitempty"`
	TopicID string `json:"topicId,omitempty"`
}

// Copy describes a replica that a broker has set aside.
type Copy struct {
	ID     string `json:"id"`
	Broker int32  `json:"broker"`
	// Topic is empty if the name is unknown.
	Topic     string `json:"topic"`
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
	// Offsets are those of the whole copy. Missing are those that the live partition is not proven to have, ascending.
	Offsets
	Missing []Offsets `json:"missing"`
	// Bytes is the size on the broker's disk, and RemoteBytes that in the bucket.
	Bytes       int64 `json:"bytes"`
	RemoteBytes int64 `json:"remoteBytes"`
	// SetAsideAt is in Unix milliseconds.
	SetAsideAt int64 `json:"setAsideAt"`
	// Unreadable is why the copy's description cannot be read. Only ID and Broker are valid then.
	Unreadable string `json:"unreadable,omitempty"`
}

// Name returns the copy's partition as TOPIC-INDEX, with the topic's id if its name is unknown.
func (c *Copy) Name() string {
	switch {
	case c.Unreadable != "":
		return "an unknown partition"
	case c.Topic == "":
		return fmt.Sprintf("(topic id %s)-%d", c.TopicID, c.Partition)
	}
	return fmt.Sprintf("%s-%d", c.Topic, c.Partition)
}

// Offsets are those from Start up to, but not including, End.
type Offsets struct {
	Start int64 `json:"startOffset"`
	End   int64 `json:"endOffset"`
}

// FormatOffsets lists the first few ranges, each with its first and last offset.
func FormatOffsets(ranges []Offsets) string {
	const shown = 4
	var texts []string
	for _, r := range ranges[:min(len(ranges), shown)] {
		texts = append(texts, fmt.Sprintf("%d to %d", r.Start, r.End-1))
	}
	if len(ranges) > shown {
		texts = append(texts, fmt.Sprintf("and %d more ranges", len(ranges)-shown))
	}
	return strings.Join(texts, ", ")
}

// CopyRequest names a copy.
type CopyRequest struct {
	ID string `json:"id"`
}

// CopyParts has the offsets of a copy's files and remote extents. They may overlap; an earlier one is cheaper to read.
type CopyParts struct {
	Parts []Offsets `json:"parts"`
}

// CopyReadRequest asks for a page of one of the CopyParts.
type CopyReadRequest struct {
	ID   string `json:"id"`
	Part int    `json:"part"`
	// From is an offset below which the client needs no batches.
	From int64 `json:"from"`
	// At is zero for the first page, and otherwise the Next of the previous one.
	At CopyCursor `json:"at"`
}

// Validate rejects positions that no page has.
func (q *CopyReadRequest) Validate() error {
	if q.Part < 0 || q.At.Position < 0 {
		return errors.New("the part or the position is negative")
	}
	return nil
}

// CopyCursor is the state of a read between two pages.
type CopyCursor struct {
	// Position is a byte of a file, or a block of an extent. Offset follows the last valid batch before it.
	Position int64 `json:"position"`
	Offset   int64 `json:"offset"`
	// Sum is the offset checksum of a compacted file so far.
	Sum uint32 `json:"sum"`
	// Searching means that corrupt bytes precede Position, so no batch is known to begin there.
	Searching bool `json:"searching"`
}

// CopyPage has all batches of some offsets, which may be none. Offsets between two pages of a part are unreadable.
type CopyPage struct {
	Offsets
	// Batches have valid checksums. They include markers, and the records of aborted and open transactions.
	Batches [][]byte `json:"batches"`
	// Problem describes the corruption that has ended the page, if any.
	Problem string `json:"problem,omitempty"`
	// Next is nil for the part's last page.
	Next *CopyCursor `json:"next"`
}
