package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/catalog"
)

// Copies are the copies of partitions that brokers have set aside.
type Copies struct {
	Copies []adminapi.Copy `json:"copies"`
	// Unknown are the brokers that may have others.
	Unknown []UnknownCopies `json:"unknown"`
	// Note says what a list of a data directory cannot show.
	Note string `json:"note,omitempty"`
	// afterRecovery means that a broker has reported a recovery or an accepted loss.
	afterRecovery bool
}

// UnknownCopies says why a broker's copies are not listed.
type UnknownCopies struct {
	Broker int32  `json:"broker"`
	Reason string `json:"reason"`
	// UndecidedTopic is empty, unless the broker has responded and only its copies of that topic are unknown.
	adminapi.UndecidedTopic
}

// Concerns reports whether the unknown copies may be of the topic with a name or an id.
func (u UnknownCopies) Concerns(topic string) bool {
	return u.TopicID == "" || u.TopicID == topic || u.Topic == topic
}

// Copies lists the copies of the topics that the client may describe.
func (k Client) Copies(ctx context.Context) (*Copies, error) {
	live, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	replies := askEach(ctx, live, func(ctx context.Context, id int32) (*adminapi.BrokerCopies, error) {
		return Call(ctx, k, id, adminapi.CallCopyList, &struct{}{})
	})
	all := &Copies{Copies: []adminapi.Copy{}, Unknown: []UnknownCopies{}}
	holders := slices.Clone(live)
	for _, r := range replies {
		if r.err == nil {
			all.Copies = append(all.Copies, r.value.Copies...)
			all.afterRecovery = all.afterRecovery || r.value.AfterRecovery
			holders = append(holders, r.value.Brokers...)
		}
	}
	slices.Sort(holders)
	for _, id := range slices.Compact(holders) {
		switch r, asked := replies[id]; {
		case !asked:
			all.Unknown = append(all.Unknown, UnknownCopies{Broker: id, Reason: "it is down"})
		case r.err != nil:
			all.Unknown = append(all.Unknown, UnknownCopies{Broker: id, Reason: r.err.Error()})
		default:
			for _, t := range r.value.Undecided {
				reason := "it may yet set aside an old replica of topic " + cmp.Or(t.Topic, t.TopicID)
				all.Unknown = append(all.Unknown, UnknownCopies{id, reason, t})
			}
		}
	}
	all.Sort()
	return all, nil
}

// Sort orders the copies by partition, and those of one partition by their missing offsets.
func (c *Copies) Sort() {
	byStart := func(a, b adminapi.Offsets) int { return cmp.Compare(a.Start, b.Start) }
	slices.SortFunc(c.Copies, func(a, b adminapi.Copy) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition),
			slices.CompareFunc(a.Missing, b.Missing, byStart), cmp.Compare(a.ID, b.ID))
	})
}

// DeletionWarning names the copies that the purge of the topic with an id deletes, or returns "" if it deletes none.
func (c *Copies) DeletionWarning(topicID string) string {
	const shown = 5
	var texts []string
	for _, x := range c.Copies {
		if x.TopicID == topicID {
			texts = append(texts, fmt.Sprintf("%s on broker %d (partition %d, offsets %s)",
				x.ID, x.Broker, x.Partition, adminapi.FormatOffsets(x.Missing)))
		}
	}
	if len(texts) > shown {
		texts = append(texts[:shown], fmt.Sprintf("%d more", len(texts)-shown))
	}
	var unknown []int32
	for _, u := range c.Unknown {
		switch u.TopicID {
		case "":
			unknown = append(unknown, u.Broker)
		case topicID:
			texts = append(texts, fmt.Sprintf("any that broker %d is about to set aside", u.Broker))
		}
	}
	if len(unknown) > 0 && c.afterRecovery {
		texts = append(texts, "any on "+human.Brokers(unknown)+", which could not be asked")
	}
	if len(texts) == 0 {
		return ""
	}
	return "its set-aside copies, with records that it may lack, are deleted with it: " + strings.Join(texts, "; ") +
		"; see `millrace recover copies list`"
}

// RemovalWarning says which copies are lost with the disk of a broker, or returns "" if none are.
func (c *Copies) RemovalWarning(broker int32) string {
	const advice = "and a drain does not move them: see `millrace recover copies list` before you remove it"
	if slices.ContainsFunc(c.Copies, func(x adminapi.Copy) bool { return x.Broker == broker }) {
		return fmt.Sprintf("broker %d has set-aside copies with records that the cluster may lack, %s", broker, advice)
	}
	for _, u := range c.Unknown {
		likely := c.afterRecovery || u.TopicID != ""
		if u.Broker == broker && likely {
			return fmt.Sprintf("broker %d may have set-aside copies (%s), %s", broker, u.Reason, advice)
		}
	}
	return ""
}

// CopyWarnings returns the DeletionWarning of each existing topic that has one, by name. A failure becomes a warning.
func (k Client) CopyWarnings(ctx context.Context, names []string) map[string]string {
	warnings := map[string]string{}
	copies, err := k.Copies(ctx)
	if err == nil && len(copies.Copies) == 0 && len(copies.Unknown) == 0 {
		return warnings
	}
	var ids map[string]string
	if err == nil {
		ids, err = k.TopicIDs(ctx, names)
	}
	for _, name := range names {
		if err != nil {
			warnings[name] = "whether it has set-aside copies is unknown: " + err.Error()
		} else if id := ids[name]; id != "" && copies.DeletionWarning(id) != "" {
			warnings[name] = copies.DeletionWarning(id)
		}
	}
	return warnings
}

// TopicIDs returns the ids of those topics that exist, by name.
func (k Client) TopicIDs(ctx context.Context, names []string) (map[string]string, error) {
	topics, err := k.Admin.ListTopics(ctx, names...)
	ids := map[string]string{}
	for name, t := range topics {
		if t.Err == nil {
			ids[name] = catalog.ID(t.ID).String()
		}
	}
	return ids, err
}

// CopyReader reads one copy, through its broker or from a data directory.
type CopyReader interface {
	Parts() (*adminapi.CopyParts, error)
	Read(*adminapi.CopyReadRequest) (*adminapi.CopyPage, error)
}

// ReadCopy returns a reader that asks the copy's broker until ctx ends.
func (k Client) ReadCopy(ctx context.Context, c adminapi.Copy) CopyReader {
	return brokerCopy{ctx, k, c}
}

type brokerCopy struct {
	ctx    context.Context
	client Client
	adminapi.Copy
}

func (b brokerCopy) Parts() (*adminapi.CopyParts, error) {
	return Call(b.ctx, b.client, b.Broker, adminapi.CallCopyParts, &adminapi.CopyRequest{ID: b.ID})
}

func (b brokerCopy) Read(q *adminapi.CopyReadRequest) (*adminapi.CopyPage, error) {
	return Call(b.ctx, b.client, b.Broker, adminapi.CallCopyRead, q)
}

// DiscardCopy deletes a copy from its broker.
func (k Client) DiscardCopy(ctx context.Context, c adminapi.Copy) error {
	_, err := Call(ctx, k, c.Broker, adminapi.CallCopyDiscard, &adminapi.CopyRequest{ID: c.ID})
	return err
}
