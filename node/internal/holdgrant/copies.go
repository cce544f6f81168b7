package holdgrant

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"millrace/node/access"
	"millrace/node/catalog"
)

// Copies has the permissions for the copies of records in one group's dead letters.
type Copies struct {
	// Setter has last changed the dead letter topic, or whether letters have copies.
	Setter *access.Who
}

// anyUser is the principal of an unknown setter. It is stored, and is no user's name.
const anyUser = "User:*"

// IsUnknown reports whether a setter is that of AdoptCopies, which permits nothing.
func IsUnknown(setter *access.Who) bool { return setter.User() == anyUser }

// HasCopies reports whether a group's copies have a record.
func HasCopies(image *catalog.Image, group string) bool { return image.HasDocument(copiesKey(group)) }

// AdoptCopies returns the change that gives copies without a record one, which permits the group's current topics. It
// fails like ResetCopies.
func AdoptCopies(image *catalog.Image, group string, current []string) catalog.Atomic {
	return catalog.Atomic{Commands: ResetCopies(image, group, &access.Who{Principals: []string{anyUser}}, current)}
}

func copiesKey(group string) string {
	return fmt.Sprintf("%s%x", catalog.CopyGrants, sha256.Sum256([]byte(group)))
}

// CopiesSetter returns the principal that has configured a group's dead letters, if copies from a topic have yet to be
// permitted. It returns nil if they are permitted, or were not configured under this check.
func CopiesSetter(image *catalog.Image, group, topic string) *access.Who {
	var r Copies
	key := copiesKey(group)
	if !image.HasDocument(key + "/" + topic) {
		image.Document(key, &r)
	}
	return r.Setter
}

// ResetCopies returns the commands that replace a group's record by one that permits some topics. A nil setter deletes
// the record. They fail with catalog.Conflict if it has changed since the image.
func ResetCopies(image *catalog.Image, group string, setter *access.Who, topics []string) []catalog.Command {
	key := copiesKey(group)
	commands := []catalog.Command{putDocument(image, key, Copies{setter}, setter != nil)}
	all := documentsBelow[bool](image, key)
	for _, topic := range topics {
		all[topic] = true
	}
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		commands = append(commands, putDocument(image, key+"/"+topic, true, slices.Contains(topics, topic)))
	}
	return commands
}

// PermitCopies returns the change that adds topics to a group's record. It fails like ResetCopies.
func PermitCopies(image *catalog.Image, group string, topics []string) catalog.Atomic {
	var r Copies
	key := copiesKey(group)
	image.Document(key, &r)
	// The new version of the record makes a concurrent ResetCopies fail, which would miss these topics.
	change := catalog.Atomic{Commands: []catalog.Command{putDocument(image, key, r, true)}}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		change.Commands = append(change.Commands, putDocument(image, key+"/"+topic, true, true))
	}
	return change
}

// LoadCopies returns a group's record with its sorted topics. setter is nil if there is none.
func LoadCopies(image *catalog.Image, group string) (setter *access.Who, topics []string) {
	var r Copies
	key := copiesKey(group)
	image.Document(key, &r)
	return r.Setter, slices.Sorted(maps.Keys(documentsBelow[bool](image, key)))
}

// ReplaceCopies is ResetCopies, but returns no command if the group has that record already.
func ReplaceCopies(image *catalog.Image, group string, setter *access.Who, topics []string) []catalog.Command {
	was, permitted := LoadCopies(image, group)
	if sameWho(was, setter) && slices.Equal(permitted, slices.Compact(slices.Sorted(slices.Values(topics)))) {
		return nil
	}
	return ResetCopies(image, group, setter, topics)
}
