package holdgrant

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/base/ordered"
	"millrace/node/access"
	"millrace/node/catalog"
)

// Record has the permissions of one group's hold.
type Record struct {
	// Bytes is the value of the hold.
	Bytes int64
	// Setter has set the hold while the group had no topic. Its permissions count for the first subscription.
	Setter *access.Who `json:",omitempty"`
	// Topics has the permitted size by topic name.
	Topics map[string]int64 `json:"-"`
}

func keyOf(group string) string {
	return fmt.Sprintf("%s%x", catalog.HoldGrants, sha256.Sum256([]byte(group)))
}

// Permitted returns how much of a group's hold is permitted in a topic.
func Permitted(image *catalog.Image, group string, hold int64, topic string) int64 {
	var r Record
	key := keyOf(group)
	image.Document(key, &r)
	if r.Bytes != hold {
		return hold
	}
	var size int64
	image.Document(key+"/"+topic, &size)
	return min(size, hold)
}

// Load returns the record of a group's hold. If it has none, the result permits the hold in the group's current topics.
func Load(image *catalog.Image, group string, hold int64, current []string) (r Record, recorded bool) {
	image.Document(keyOf(group), &r)
	if hold > 0 && r.Bytes == hold {
		r.Topics = documentsBelow[int64](image, keyOf(group))
		return r, true
	}
	r = Record{Bytes: hold, Topics: map[string]int64{}}
	for _, topic := range current {
		r.Topics[topic] = hold
	}
	return r, false
}

// documentsBelow returns the values of a record's topics.
func documentsBelow[V any](image *catalog.Image, record string) map[string]V {
	values, prefix := map[string]V{}, record+"/"
	image.Documents.From(ordered.String(prefix), func(key ordered.String, _ *catalog.Document) bool {
		topic, ours := strings.CutPrefix(string(key), prefix)
		if ours {
			var value V
			image.Document(string(key), &value)
			values[topic] = value
		}
		return ours
	})
	return values
}

// putDocument returns the command that stores a document, or without keep deletes it.
func putDocument(image *catalog.Image, key string, value any, keep bool) catalog.SetDocument {
	c := catalog.NewDocument(key, image.Document(key, new(any)), value)
	if !keep {
		c.Value = nil
	}
	return c
}

// Guard returns a change that fails with catalog.Conflict if a group's record has changed since an image.
func Guard(image *catalog.Image, group string, commands ...catalog.Command) catalog.Atomic {
	key := keyOf(group)
	return catalog.Atomic{Document: key, Version: image.Document(key, new(Record)), Commands: commands}
}

// Store is Guard for a change that also replaces the record. The zero Record deletes it.
func Store(image *catalog.Image, group string, r Record, commands ...catalog.Command) catalog.Atomic {
	change := Guard(image, group, commands...)
	put := func(key string, value any, keep bool) {
		change.Commands = append(change.Commands, putDocument(image, key, value, keep))
	}
	put(change.Document, r, r.Bytes > 0)
	stored := documentsBelow[int64](image, keyOf(group))
	all := maps.Clone(stored)
	maps.Copy(all, r.Topics)
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if size := r.Topics[topic]; size != stored[topic] {
			put(change.Document+"/"+topic, size, size > 0)
		}
	}
	return change
}

// Replace returns the commands of Store, or none if the group has that record already.
func Replace(image *catalog.Image, group string, r Record) []catalog.Command {
	var was Record
	image.Document(keyOf(group), &was)
	sameTopics := maps.Equal(documentsBelow[int64](image, keyOf(group)), r.Topics)
	if was.Bytes == r.Bytes && sameWho(was.Setter, r.Setter) && sameTopics {
		return nil
	}
	return Store(image, group, r).Commands
}

func sameWho(a, b *access.Who) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Host == b.Host && slices.Equal(a.Principals, b.Principals)
}
