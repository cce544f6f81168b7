package catalog

import (
	"encoding/json"
	"slices"
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// Document is a small piece of a feature's state, as JSON that the catalog does not interpret.
type Document struct {
	// Version is the index of its last change.
	Version uint64
	Value   []byte
}

// SetDocument replaces a document if it still has a version, which is 0 if there is none. An empty value deletes it.
type SetDocument struct {
	Key     string
	Version uint64
	Value   []byte
}

// Conflict is the error of a command that was made for an earlier state.
const Conflict = wire.ErrInvalidUpdateVersion

// Document decodes a document into v, and returns its version, or 0 if there is none.
func (i *Image) Document(key string, v any) uint64 {
	d, ok := i.Documents.Get(ordered.String(key))
	if !ok {
		return 0
	}
	_ = json.Unmarshal(d.Value, v) // NewDocument has encoded it
	return d.Version
}

// NewDocument returns the command that stores a value.
func NewDocument(key string, version uint64, v any) SetDocument {
	text, _ := json.Marshal(v) // documents are plain structs
	return SetDocument{key, version, text}
}

func (c SetDocument) apply(i *Image) Result {
	if limit := MaxRecordKey - len("document/"); len(c.Key) > limit { // its record has the name only in the key
		return refuse(wire.ErrInvalidRequest, "the name %.40q... is longer than %d bytes", c.Key, limit)
	}
	key := ordered.String(c.Key)
	var version uint64 // a document that does not exist has version 0
	if was, ok := i.Documents.Get(key); ok {
		version = was.Version
	}
	if version != c.Version {
		return refuse(Conflict, "%s was changed concurrently", c.Key)
	}
	var d *Document
	if len(c.Value) > 0 {
		d = &Document{i.Index, c.Value}
	}
	i.setDocument(c.Key, d)
	return Result{}
}

// setDocument stores a document, or deletes it if d is nil.
func (i *Image) setDocument(key string, d *Document) {
	if d == nil {
		i.Documents = i.Documents.Delete(ordered.String(key))
	} else {
		i.Documents = i.Documents.Set(ordered.String(key), d)
	}
	i.indexNamespace(key, d)
}

// The documents that the catalog itself knows of.
const (
	// RemoteClaim exists once the cluster has claimed a bucket.
	RemoteClaim = "remote/claim"
	// RemoteHold exists while backups and abandoned uploads must be kept, because they may have lost records. Its value is
	// the reason.
	RemoteHold = "remote/hold"
	// RemoteLoss changes with each recovery that may have taken a remote list back in time. That voids earlier decisions
	// to delete objects.
	RemoteLoss = "remote/loss"
	// RemotePurged, followed by a topic's ID, exists from the purge of a tiered topic until the bucket has a record of it.
	RemotePurged = "remote/purged/"
	// CompactionPause exists while a backup copies the compacted topics. Its value is the backup's number.
	CompactionPause = "backup/compaction"
	// TopicRestore, followed by a topic's ID, exists while that topic alone is being restored.
	TopicRestore = "backup/restore/"
	// TopicCutover, followed by a topic's ID, has the offsets at which the topic last failed over to this cluster.
	TopicCutover = "cutover/"
	// HoldGrants and CopyGrants begin the documents of package holdgrant, which exist from level 12. Backups have them,
	// since the configs of a share group apply in all topics without them.
	HoldGrants, CopyGrants = "hold/", "copies/"
	// backupClaim is RemoteClaim for a bucket that has only backups.
	backupClaim = "backup/claim"
)

// HasDocument reports whether a document exists.
func (i *Image) HasDocument(key string) bool {
	_, ok := i.Documents.Get(ordered.String(key))
	return ok
}

// holdRemote sets RemoteHold and RemoteLoss if the cluster has a bucket.
func (i *Image) holdRemote(reason string) {
	if !i.HasDocument(RemoteClaim) && !i.HasDocument(backupClaim) {
		return
	}
	i.putDocument(RemoteHold, reason)
	if i.Level() >= level.Seven {
		i.putDocument(RemoteLoss, reason)
	}
}

// notePurged sets RemotePurged for a topic that may have objects. A topic whose restore is given up does not own them.
func (i *Image) notePurged(t *Topic) {
	i.Documents = i.Documents.Delete(ordered.String(TopicRestore + t.ID.String()))
	x := i.Importing(t.ID)
	restoring := x != nil && x.Kind == Restored
	if i.Level() < level.Seven || !i.HasDocument(RemoteClaim) || restoring {
		return
	}
	if slices.ContainsFunc(t.Configs, func(c Config) bool { return strings.HasPrefix(c.Name, "remote.") }) {
		i.putDocument(RemotePurged+t.ID.String(), t.Name)
	}
}

// RestoreRecords adds users, ACLs, quotas, delegation tokens, configs, grants and namespaces from PortableRecords.
// What exists is kept.
type RestoreRecords struct{ Records []Record }

// PortableRecords returns the checkpoint records that do not depend on brokers or partitions.
func (i *Image) PortableRecords() []Record {
	from, to := Image{Features: i.Features}, Image{Features: i.Features, Users: i.Users, ACLs: i.ACLs, Quotas: i.Quotas, Tokens: i.Tokens}
	for key, r := range i.Resources.All {
		if r.Type != ResourceBroker || r.Name == "" {
			to.Resources = to.Resources.Set(key, r)
		}
	}
	for key, d := range i.Documents.All {
		if isGrant(key) {
			to.Documents = to.Documents.Set(key, d)
		}
	}
	for _, n := range i.Namespaces.All {
		SetNamespace{*n}.apply(&to) // with the version 0, so that equal namespaces have equal records
	}
	return Records(&from, &to)
}

func isGrant(key ordered.String) bool {
	return strings.HasPrefix(string(key), HoldGrants) || strings.HasPrefix(string(key), CopyGrants)
}

// restoreGrants adds the missing grants. A command from below level 12 is replayed without them, as it first ran.
func (i *Image) restoreGrants(from *Image) {
	if i.Level() < level.Twelve {
		return
	}
	for key, d := range from.Documents.All {
		if isGrant(key) && !i.HasDocument(string(key)) {
			i.Documents = i.Documents.Set(key, &Document{i.Index, d.Value})
		}
	}
}

func (c RestoreRecords) apply(i *Image) Result {
	from, err := Restore(c.Records, level.Six)
	if err != nil {
		return refuse(wire.ErrInvalidRequest, "%v", err)
	}
	i.Users, i.Tokens = withMissing(i.Users, from.Users), withMissing(i.Tokens, from.Tokens)
	i.Quotas = withMissing(i.Quotas, from.Quotas)
	for _, r := range from.Resources.All {
		set := SetConfigs{Type: r.Type, Name: r.Name}
		for _, c := range slices.Concat(r.Configs, i.Configs(r.Type, r.Name)) {
			set.Changes = append(set.Changes, ConfigChange{Name: c.Name, Value: c.Value})
		}
		i.setConfigs(set)
	}
	i.restoreGrants(from)
	i.addNamespaces(from)
	var acls SetACLs
	for _, a := range from.ACLs.All {
		acls.Add = append(acls.Add, *a)
	}
	return i.setACLs(acls)
}

func withMissing[K ordered.Key[K], V comparable](to, from ordered.Map[K, V]) ordered.Map[K, V] {
	for key, value := range from.All {
		if _, exists := to.Get(key); !exists {
			to = to.Set(key, value)
		}
	}
	return to
}
