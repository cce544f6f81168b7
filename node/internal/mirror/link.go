package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/address"
	"millrace/internal/base/ordered"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// Link is the definition of a mirror, with the version of its document in the cluster metadata.
type Link struct {
	adminapi.MirrorLink
	Options *adminapi.MirrorOptions `json:"options,omitempty"`
	// FailbackAt is the index of the metadata at the definition of a failback, from level 7 on.
	FailbackAt uint64 `json:"failbackAt,omitempty"`
	// Follows are the topics of Failback that take the source's retention; see protects. RemovedSchemaID is the highest id that
	// a truncation of the registry's topic has removed. Both are recorded from level 8 on.
	Follows         []catalog.ID `json:"follows,omitempty"`
	RemovedSchemaID int32        `json:"removedSchemaId,omitempty"`
	// Rolling is the pattern of the topics whose writes have been forwarded since RollingSince. Attempt is the
	// cutover in progress, and Fences are the topics that attempts may have fenced without promoting them.
	Rolling      string   `json:"rolling,omitempty"`
	RollingSince int64    `json:"rollingSince,omitempty"`
	Attempt      *attempt `json:"attempt,omitempty"`
	Fences       []string `json:"fences,omitempty"`
	version      uint64
}

const linkPrefix = "mirror/"

func (l *Link) key() string { return linkPrefix + l.Name }

func (l *Link) command() catalog.SetDocument { return catalog.NewDocument(l.key(), l.version, l) }

func (l *Link) options() adminapi.MirrorOptions { return *cmp.Or(l.Options, &adminapi.MirrorOptions{}) }

func (l *Link) groupFilter() func(string) bool {
	selects, _ := adminapi.NameFilter(l.options().Groups, l.options().ExcludeGroups) // validate has compiled it
	return selects
}

// principalMapper returns a function that gives the local name of a principal of the source, and whether it is selected.
func (l *Link) principalMapper() func(string) (string, bool) {
	o := l.options()
	selects, _ := adminapi.NameFilter(o.Principals, o.ExcludePrincipals) // validate has compiled it
	return func(name string) (string, bool) { return cmp.Or(o.MapPrincipals[name], name), selects(name) }
}

// copies reports whether the mirror is copying a topic.
func (l *Link) copies(image *catalog.Image, topic catalog.ID) bool {
	x := image.Importing(topic)
	return x != nil && x.Kind == catalog.Mirrored && x.Mirror == l.Name
}

// isLocal reports whether a topic is this cluster's own, as far as the mirror is concerned.
func (l *Link) isLocal(image *catalog.Image, t *catalog.Topic) bool {
	x := image.ImportOf(t.ID)
	switch {
	case l.copies(image, t.ID), catalog.IsInternal(t.Name), x.Kind == catalog.Truncated:
		return false
	case x.Owner.Fenced && x.Owner.Cluster == l.Source.ClusterID:
		return false
	}
	return !slices.Contains(l.Failback, t.ID) || slices.Contains(l.FailedOver, t.Name)
}

func linkOf(image *catalog.Image, name string) (*Link, error) {
	l := new(Link)
	if l.version = image.Document(linkPrefix+name, l); l.version == 0 {
		return nil, adminapi.Errorf(wire.ErrResourceNotFound, "mirror %q does not exist", name)
	}
	return l, nil
}

// linkNames returns the names of all mirrors, sorted.
func linkNames(image *catalog.Image) (names []string) {
	image.Documents.From(linkPrefix, func(key ordered.String, _ *catalog.Document) bool {
		name, ok := strings.CutPrefix(string(key), linkPrefix)
		if ok {
			names = append(names, name)
		}
		return ok
	})
	return names
}

// documentKeys returns the sorted keys of the documents that begin with a prefix.
func documentKeys(image *catalog.Image, prefix string) (keys []string) {
	image.Documents.From(ordered.String(prefix), func(key ordered.String, _ *catalog.Document) bool {
		matches := strings.HasPrefix(string(key), prefix)
		if matches {
			keys = append(keys, string(key))
		}
		return matches
	})
	return keys
}

// dropDocuments returns the commands that delete a mirror's documents of some kinds.
func dropDocuments(image *catalog.Image, mirror string, prefixes ...string) (commands []catalog.Command) {
	for _, prefix := range prefixes {
		for _, key := range documentKeys(image, prefix+mirror+"/") {
			commands = append(commands, catalog.SetDocument{Key: key, Version: image.Document(key, new(struct{}))})
		}
	}
	return commands
}

// topicsOf yields the visible topics that a mirror copies or has copied, by name.
func topicsOf(image *catalog.Image, mirror string) iter.Seq2[*catalog.Topic, *catalog.Import] {
	return func(yield func(*catalog.Topic, *catalog.Import) bool) {
		var topics []*catalog.Topic
		for id, x := range image.Imports.All {
			if x.Mirror != mirror || x.Kind != catalog.Mirrored {
				continue
			}
			if t, visible := image.TopicByID(id); visible {
				topics = append(topics, t)
			}
		}
		slices.SortFunc(topics, func(a, b *catalog.Topic) int { return strings.Compare(a.Name, b.Name) })
		for _, t := range topics {
			if x, _ := image.Imports.Get(t.ID); !yield(t, x) {
				return
			}
		}
	}
}

// activeTopics returns the visible topics that a mirror copies, by name.
func activeTopics(image *catalog.Image, mirror string) (all []*catalog.Topic) {
	for t, x := range topicsOf(image, mirror) {
		if x.Active {
			all = append(all, t)
		}
	}
	return all
}

func (l *Link) validate() error {
	_, err := l.Selector()
	switch {
	case !topicname.Valid(l.Name) || len(l.Name) > 64:
		return errors.New("a mirror's name has at most 64 letters, digits, dots, dashes and underscores")
	case len(l.Source.Brokers) == 0 || len(l.Source.Brokers) > 100:
		return errors.New("a mirror needs from 1 to 100 source addresses")
	case l.Rate < 0:
		return errors.New("the rate must not be negative")
	}
	for _, addr := range l.Source.Brokers {
		if _, _, invalid := address.Split(addr); invalid != nil {
			return fmt.Errorf("the source %q is not HOST:PORT", addr)
		}
	}
	return cmp.Or(err, l.options().Check())
}

// locate finds the source of a mirrored partition.
func locate(at *source.Cluster, t *catalog.Topic, x *catalog.Import, index int32) (source.Partition, error) {
	switch there := at.Topic(t.Name); {
	case there.Err != nil:
		return source.Partition{}, there.Err
	case recreated(x, there):
		return source.Partition{}, errRecreated
	case int(index) >= len(there.Partitions):
		return source.Partition{}, errFewerPartitions
	case there.Partitions[index].Leader == "":
		return source.Partition{}, source.ErrNoLeader
	default:
		return there.Partitions[index], nil
	}
}

func recreated(x *catalog.Import, there source.Topic) bool {
	return x.Source != catalog.ID{} && there.ID != [16]byte{} && x.Source != there.ID
}

var errRecreated = errors.New("the topic was deleted and recreated at the source: delete it here to copy the new one, or fail it over to keep it")

var errFewerPartitions = errors.New("the source has fewer partitions: add them there with `millrace topic alter`")
