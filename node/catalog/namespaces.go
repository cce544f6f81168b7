package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
)

// namespacePrefix, followed by a topic prefix, is the document of a Namespace. Namespaces are documents because a
// release that does not know them can then still restore a backup, or mirror the cluster.
const namespacePrefix = "namespace/"

// letterPrefix, followed by the name of a queue, is the default name of its dead letter topic.
const letterPrefix = "dlq."

// maxOwner limits the length of a namespace's owner, which every refusal quotes.
const maxOwner = 200

// Namespace is a topic prefix with an owner and limits. A limit of 0 is absent. It needs feature level 13.
type Namespace struct {
	Prefix string `json:"prefix"`
	// Owner is free text that tells a refused client whom to ask. It grants nothing.
	Owner string `json:"owner"`
	// MaxBytes is the budget for what the brokers' disks hold of its topics, with replicas.
	MaxBytes int64 `json:"maxBytes,omitempty"`
	// MaxPartitions limits the partitions of all its topics together, without replicas.
	MaxPartitions  int64 `json:"maxPartitions,omitempty"`
	MinReplicas    int64 `json:"minReplicas,omitempty"`
	MaxRetentionMs int64 `json:"maxRetentionMs,omitempty"`
}

// Validate returns why a namespace cannot be declared, or nil.
func (n Namespace) Validate() error {
	switch {
	case !topicname.ValidPrefix(n.Prefix):
		return fmt.Errorf("%.260q is no prefix of a topic name: use 1 to %d ASCII letters, digits, '.', '_' and '-'",
			n.Prefix, topicname.MaxLength)
	case strings.TrimSpace(n.Owner) == "":
		return errors.New("a namespace needs an owner")
	case len(n.Owner) > maxOwner || !utf8.ValidString(n.Owner) || strings.ContainsFunc(n.Owner, unicode.IsControl):
		return fmt.Errorf("the owner must be one line of text, of at most %d bytes", maxOwner)
	case min(n.MaxBytes, n.MaxPartitions, n.MinReplicas, n.MaxRetentionMs) < 0:
		return errors.New("a limit cannot be negative")
	}
	return nil
}

// String names the namespace and its owner, for messages.
func (n Namespace) String() string {
	return fmt.Sprintf("namespace '%s' (owner: %s)", n.Prefix, n.Owner)
}

// SetNamespace declares a namespace, or replaces the one with its prefix. Existing topics may break its limits.
type SetNamespace struct{ Namespace Namespace }

// DeleteNamespace removes a namespace, and leaves its topics as they are.
type DeleteNamespace struct{ Prefix string }

// Namespace finds a namespace by its exact prefix.
func (i *Image) Namespace(prefix string) (*Namespace, bool) {
	return i.Namespaces.Get(ordered.String(prefix))
}

// OutsideNamespaces reports whether a topic is one of the broker's own, which no limit of a team may stop.
func OutsideNamespaces(topic string) bool {
	return IsInternal(topic) || topic == SchemasTopic || topic == ApplyTopic
}

// NamespaceOf returns the namespace of a topic, or nil.
func (i *Image) NamespaceOf(topic string) *Namespace {
	if i.Namespaces.Len() == 0 {
		return nil
	}
	return FindNamespace(topic, i.longestPrefixOf)
}

// FindNamespace returns the namespace with the longest prefix of a topic's name, or nil. A dead letter topic without
// one belongs to the namespace of the rest of its name, so that a team's letters count against its own limits.
func FindNamespace(topic string, longestPrefixOf func(name string) *Namespace) *Namespace {
	if OutsideNamespaces(topic) {
		return nil
	}
	n := longestPrefixOf(topic)
	if queue, isLetters := strings.CutPrefix(topic, letterPrefix); isLetters && n == nil {
		return longestPrefixOf(queue)
	}
	return n
}

func (i *Image) longestPrefixOf(topic string) (longest *Namespace) {
	// A prefix sorts before its extensions, so the first key from topic[:n] on shows which lengths can be skipped.
	for n := 1; n <= len(topic); {
		next := i.namespaceFrom(topic[:n])
		if next == nil || !strings.HasPrefix(next.Prefix, topic[:n]) {
			break
		}
		for n < min(len(topic), len(next.Prefix)) && topic[n] == next.Prefix[n] {
			n++
		}
		if n == len(next.Prefix) {
			longest = next
		}
		n++
	}
	return longest
}

// namespaceFrom returns the first namespace whose prefix does not sort before a text, or nil.
func (i *Image) namespaceFrom(text string) (first *Namespace) {
	i.Namespaces.From(ordered.String(text), func(_ ordered.String, n *Namespace) bool {
		first = n
		return false
	})
	return first
}

// TopicsIn returns the topics of a namespace that clients see, sorted by name.
func (i *Image) TopicsIn(n *Namespace) (all []*Topic) {
	next := i.namespaceFrom(n.Prefix + "\x00")
	// Without a longer prefix, only an own topic of the broker can be outside the namespace.
	mixed := strings.HasPrefix(n.Prefix, "_") || (next != nil && strings.HasPrefix(next.Prefix, n.Prefix))
	i.Topics.From(ordered.String(n.Prefix), func(_ ordered.String, t *Topic) bool {
		if !strings.HasPrefix(t.Name, n.Prefix) {
			return false
		}
		if !mixed || i.NamespaceOf(t.Name) == n {
			all = append(all, t)
		}
		return true
	})
	letters := letterPrefix + n.Prefix
	i.Topics.From(ordered.String(letters), func(_ ordered.String, t *Topic) bool {
		if !strings.HasPrefix(t.Name, letters) {
			return false
		}
		if !strings.HasPrefix(t.Name, n.Prefix) && i.NamespaceOf(t.Name) == n {
			all = append(all, t)
		}
		return true
	})
	slices.SortFunc(all, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// PartitionsIn returns the number of partitions that counts against a namespace's limit.
func (i *Image) PartitionsIn(n *Namespace) int64 {
	count := i.deletedPartitionsIn(n)
	for _, t := range i.TopicsIn(n) {
		count += int64(len(t.Partitions))
	}
	return count
}

// deletedPartitionsIn returns the part of PartitionsIn in deleted topics, which brokers host until they are purged.
func (i *Image) deletedPartitionsIn(n *Namespace) (count int64) {
	for _, d := range i.Deleted.All {
		// The search for the prefix spares most topics the slower look-up.
		if strings.Contains(d.Topic.Name, n.Prefix) && i.NamespaceOf(d.Topic.Name) == n {
			count += int64(len(d.Topic.Partitions))
		}
	}
	return count
}

// DeletedPartitionsNote returns what a message about PartitionsIn adds if that includes deleted topics, or "".
func (i *Image) DeletedPartitionsNote(n *Namespace) string {
	deleted := i.deletedPartitionsIn(n)
	if deleted == 0 {
		return ""
	}
	return fmt.Sprintf("; deleted topics have %d of them, which count until they are purged", deleted)
}

func (c SetNamespace) apply(i *Image) Result {
	if err := c.Namespace.Validate(); err != nil {
		return refuse(wire.ErrInvalidRequest, "%v", err)
	}
	set := NewDocument(namespacePrefix+c.Namespace.Prefix, 0, c.Namespace)
	isFirst := i.Namespaces.Len() == 0
	i.setDocument(set.Key, &Document{i.Index, set.Value})
	if isFirst {
		RestartUses(i)
	}
	return Result{}
}

func (c DeleteNamespace) apply(i *Image) Result {
	if _, ok := i.Namespace(c.Prefix); !ok {
		return refuse(wire.ErrResourceNotFound, "there is no namespace with the prefix %.260q", c.Prefix)
	}
	i.setDocument(namespacePrefix+c.Prefix, nil)
	if i.Namespaces.Len() == 0 {
		RestartUses(i)
	}
	return Result{}
}

// indexNamespace keeps the decoded forms of the namespaces' documents, which produce requests read. d is nil for a
// deletion.
func (i *Image) indexNamespace(key string, d *Document) {
	prefix, isNamespace := strings.CutPrefix(key, namespacePrefix)
	switch {
	case isNamespace && d == nil:
		i.Namespaces = i.Namespaces.Delete(ordered.String(prefix))
	case isNamespace:
		n := &Namespace{}
		_ = json.Unmarshal(d.Value, n) // SetNamespace has encoded it
		n.Prefix = prefix
		i.Namespaces = i.Namespaces.Set(ordered.String(prefix), n)
	case key == budgetsDocument:
		i.budgets = nil
		i.Document(key, &i.budgets)
	}
}

// addNamespaces adds the missing namespaces of another image, if the feature level allows them.
func (i *Image) addNamespaces(from *Image) {
	if i.Level() < level.Thirteen {
		return
	}
	for prefix, n := range from.Namespaces.All {
		if _, exists := i.Namespaces.Get(prefix); !exists {
			SetNamespace{*n}.apply(i)
		}
	}
}

func (SetNamespace) kind() byte    { return kindSetNamespace }
func (DeleteNamespace) kind() byte { return kindDeleteNamespace }

func (c SetNamespace) put(w *writer) {
	n := &c.Namespace
	w.string(n.Prefix)
	w.string(n.Owner)
	for _, limit := range []int64{n.MaxBytes, n.MaxPartitions, n.MinReplicas, n.MaxRetentionMs} {
		w.int(limit)
	}
}

func (c DeleteNamespace) put(w *writer) { w.string(c.Prefix) }

// getNamespaceCommand reads a SetNamespace, a DeleteNamespace, a NoteUses or a WithinLimits.
func getNamespaceCommand(kind byte, r *reader, knows level.Level) Command {
	switch kind {
	case kindSetNamespace:
		return SetNamespace{Namespace{r.string(), r.string(), r.Signed(), r.Signed(), r.Signed(), r.Signed()}}
	case kindDeleteNamespace:
		return DeleteNamespace{r.string()}
	case kindNoteUses:
		return getNoteUses(r)
	}
	return getWithinLimits(r, knows)
}
