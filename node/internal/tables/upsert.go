package tables

import (
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/internal/tables/commit"
)

// targetSizeProperty is the size at which other engines end a file. A worker reads such a file whole, to index its keys.
const targetSizeProperty = "write.target-file-size-bytes"

// partitionsProperty is the number of partitions that the topic had when an upsert table got its rows.
const partitionsProperty = "millrace.partitions"

// rulesProperty is set in a table that was created at feature level 9 or later. A rebuild keeps it, or its absence.
const rulesProperty = "millrace.rules"

// upsertRequest is the part of a convertRequest that only upsert tables have.
type upsertRequest struct {
	Mode commit.Mode
	// Files are those of the snapshot that the commit requires, for the partitions of the cursors.
	Files map[int32]commit.PartitionFiles
	// KeyFormats are those of the position.
	KeyFormats []tabledata.KeyFormat `json:",omitempty"`
	// Identity is that of the position. The worker updates it with each set.
	Identity tabledata.Identity `json:",omitempty"`
}

func (q *upsertRequest) keys() tabledata.KeyIdentity { return q.Mode.KeyIdentity(q.KeyFormats) }

// hasOldRules reports whether a table keeps the columns, keys and unwrapping of feature level 8, unless table.envelope is set.
func hasOldRules(m *iceberg.Metadata) bool { return m.Properties[rulesProperty] == "" }

// mode is the one that the topic's configs ask for.
func (r *round) mode() commit.Mode {
	switch settings := r.settings; {
	case !settings.Upsert:
		return commit.Appends
	case !r.oldRules || settings.ChoosesEnvelope():
		return commit.UpsertsWith(settings.Envelope, settings.Key)
	case settings.PayloadKeys():
		return commit.PayloadUpserts
	}
	return commit.Upserts
}

// prepareUpserts checks the table's mode, and lists the files of an upsert table.
func (r *round) prepareUpserts() (err error) {
	r.progress.keyWarning = oldKeysWarning(r.state)
	if err := r.state.CheckMode(r.mode()); err != nil || !r.settings.Upsert {
		return err
	}
	if err := r.checkKeys(); err != nil {
		return err
	}
	if err := r.checkRowsFollowSource(r.topic, r.state.Position); err != nil {
		return err
	}
	if !slices.ContainsFunc(r.surveyed, func(p partitionSurvey) bool { return p.Offset < p.StableEnd }) {
		return nil // an idle table must cost no requests to the bucket
	}
	r.files, err = r.table.PartitionFiles(r.state)
	return err
}

// checkKeys pauses for what the checks of a topic's configs cannot refuse: a default of the brokers, and partitions
// that were added while the topic had another mode.
func (r *round) checkKeys() error {
	if r.settings.PayloadKeys() && r.broker.TopicConfig(r.broker.Store.Catalog(), r.topic).Compact {
		return pausef(misconfigured, "table.key=payload needs cleanup.policy=delete, and the brokers' default compacts the topic: "+
			"set that config on the topic")
	}
	recorded := r.state.Metadata.Properties[partitionsProperty]
	if recorded == "" || len(r.state.Position.Offsets) == 0 || recorded == fmt.Sprint(len(r.topic.Partitions)) {
		return nil
	}
	return pausef(keysMoved, "the topic's partitions have grown from %s to %d, so a key that has moved keeps its old row, "+
		"even after a rebuild: copy the records to a new topic, unless no key has moved", recorded, len(r.topic.Partitions))
}

func (r *round) upsertRequest(cursors []cursor) *upsertRequest {
	if !r.settings.Upsert {
		return nil
	}
	q := &upsertRequest{Mode: r.mode(), Files: map[int32]commit.PartitionFiles{}, KeyFormats: r.state.Position.KeyFormats}
	q.Identity = r.state.Position.Identity
	for _, at := range cursors {
		q.Files[at.Partition] = r.files[at.Partition]
	}
	return q
}

// setMode completes a change that is not empty.
func (r *round) setMode(change *commit.Change) {
	change.Mode = r.mode()
	if !r.settings.Upsert {
		return
	}
	if change.Properties == nil {
		change.Properties = map[string]string{}
	}
	properties := r.state.Metadata.Properties
	if properties[targetSizeProperty] == "" {
		change.Properties[targetSizeProperty] = fmt.Sprint(r.slotBytes / 4)
	}
	if count := fmt.Sprint(len(r.topic.Partitions)); properties[partitionsProperty] != count {
		change.Properties[partitionsProperty] = count
	}
}
