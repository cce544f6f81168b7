package tables

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/ordered"
	"millrace/internal/table/iceberg"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

const (
	// statusStep limits each wait of a status request for a leader or the catalog.
	statusStep    = time.Second
	statusTimeout = 5 * time.Second
)

type statusResponse struct {
	core.Outcome
	Tables []adminapi.TableStatus
}

// describeTable fills in what a table's metadata says.
func describeTable(status *adminapi.TableStatus, state *commit.State) {
	m, totals := state.Metadata, state.Totals()
	head, _ := m.Head()
	status.UUID, status.Location, status.MetadataLocation = m.UUID, m.Location, state.MetadataLocation
	status.Rows, status.Files, status.Bytes, status.ErrorRows = totals.Rows, totals.Files, totals.Bytes, state.Position.ErrorRows
	status.IncompleteRows, status.UndeclaredRows = state.Position.IncompleteRows, state.Position.UndeclaredRows
	status.Snapshots, status.LastCommitMs = len(m.Snapshots), head.TimestampMs
	status.Rebuilt = m.Properties[commit.RebuildKey] != ""
}

// controllerStatus serves a status request on the active controller.
func (s *Service) controllerStatus(q *adminapi.TableRequest) (r statusResponse) {
	if !s.broker.IsController() {
		return statusResponse{Outcome: core.OutcomeOf(wire.ErrNotController)}
	}
	image := s.broker.Store.Catalog()
	var running []*committer
	for _, name := range s.tableNames(image, q.Topic) {
		t, exists := image.Topic(name)
		c, runs := s.committers.Load().Get(ordered.String(name))
		switch {
		case !exists && runs:
			r.Tables = append(r.Tables, finishingStatus(c))
		case !exists:
			r.Tables = append(r.Tables, adminapi.TableStatus{Topic: name, State: adminapi.TableStopped, Reason: "the topic was deleted"})
		case !config.TableEnabled(t.Configs):
			r.Tables = append(r.Tables, adminapi.TableStatus{Topic: name, State: adminapi.TableStopped, Reason: config.TableEnable + " is false"})
		case !runs || c.topicID != t.ID:
			r.Tables = append(r.Tables, adminapi.TableStatus{Topic: name, State: adminapi.TableStarting})
		default:
			running = append(running, c)
		}
	}
	r.Tables = append(r.Tables, s.surveyedStatus(running, statusStep)...)
	slices.SortFunc(r.Tables, func(a, b adminapi.TableStatus) int { return strings.Compare(a.Topic, b.Topic) })
	sameNames := namesIgnoringCase(s.tableNames(image, ""))
	for i := range r.Tables {
		status := &r.Tables[i]
		status.Warnings = append(status.Warnings, sameNames.warnings(status.Topic)...)
		// The image above may be older than the offsets in the status.
		source := warningsOf(s.broker.Store.Catalog(), status.Topic)
		status.Warnings = append(status.Warnings, source.texts(status.Topic)...)
		if t, exists := image.Topic(status.Topic); exists {
			status.IntervalMs = config.TableOf(t.Configs).CommitInterval.Milliseconds()
			status.Rebuilding = image.HasDocument(rebuildDocuments + status.Topic)
		}
		if q.Topic == "" {
			status.Partitions = nil
		}
	}
	return r
}

// finishingStatus describes a table whose deleted topic waits for it.
func finishingStatus(c *committer) adminapi.TableStatus {
	status := c.published.Load().status
	reason := "the topic was deleted, and its last records are being written"
	if status.Reason != "" {
		reason += ": " + status.Reason
	}
	status.State, status.Reason = adminapi.TableStopped, reason
	return status
}

// tableNames returns the topics that have or had a table, or only the given one. Of an external catalog it knows only
// the tables whose topics still have table.enable set.
func (s *Service) tableNames(image *catalog.Image, only string) (names []string) {
	inCatalog := func(name string) bool { return s.backend.Catalog == nil && image.HasDocument(pointerDocuments+name) }
	configured := func(t *catalog.Topic) bool {
		_, set := t.Configs.Get(config.TableEnable)
		return set
	}
	if only != "" {
		if t, exists := image.Topic(only); (exists && configured(t)) || inCatalog(only) {
			return []string{only}
		}
		return nil
	}
	for _, t := range image.Topics.All {
		if configured(t) && !inCatalog(t.Name) {
			names = append(names, t.Name)
		}
	}
	return append(names, s.builtinNames(image)...)
}

func (s *Service) builtinNames(image *catalog.Image) []string {
	if s.backend.Catalog != nil {
		return nil
	}
	return documentNames(image, pointerDocuments)
}

// surveyedStatus compares the last known positions of tables with the logs as they are now.
func (s *Service) surveyedStatus(committers []*committer, timeout time.Duration) []adminapi.TableStatus {
	image, all := s.broker.Store.Catalog(), make([]adminapi.TableStatus, len(committers))
	var surveys []*tableSurvey
	var surveyed []*adminapi.TableStatus
	var identities []string
	for i, c := range committers {
		p := c.published.Load()
		all[i] = p.status
		if p.maintenance != nil {
			all[i].Warnings = []string{"maintenance has failed: " + p.maintenance.Error()}
		}
		all[i].Warnings = append(all[i].Warnings, p.partitionWarnings...)
		if p.keyWarning != "" {
			all[i].Warnings = append(all[i].Warnings, p.keyWarning)
		}
		if t, exists := image.TopicByID(c.topicID); exists && p.position != nil {
			surveys, surveyed = append(surveys, &tableSurvey{topic: t, position: *p.position}), append(surveyed, &all[i])
			identities = append(identities, p.identity)
		}
	}
	s.survey(timeout, surveys...)
	for i, status := range surveyed {
		for _, gap := range surveys[i].position.Gaps {
			status.Gaps = append(status.Gaps, adminapi.TableGap{
				Partition: gap.Partition, First: gap.From, End: gap.To, Removed: gap.Removed,
			})
		}
		status.UnacceptedOffsets = unacceptedOffsets(image, status.Topic, identities[i], surveys[i].position)
		for _, p := range surveys[i].partitions {
			status.Partitions = append(status.Partitions, p.TablePartition)
			status.Lag += p.lag()
			if p.Error != "" && status.State == adminapi.TableActive { // its lag is unknown
				status.State, status.Reason = adminapi.TableRetrying, fmt.Sprintf("partition %d: %s", p.Partition, p.Error)
			}
		}
		if n := measureLag(*status).atRisk; n > 0 {
			warning := fmt.Sprintf("in %d of %d partitions, retention or compaction is about to remove records that "+
				"the table lacks: %s", n, len(status.Partitions), health.TableNearRetention.Action)
			status.Warnings = append(status.Warnings, warning)
		}
	}
	return all
}

func (s *Service) loadForStatus(topic string) (iceberg.Table, error) {
	return s.env().Catalog.Load(s.identifier(topic), statusStep)
}

// addColumns loads a table, since committers keep no schemas between rounds. The status is useful without them, so it
// returns nil after an error.
func (s *Service) addColumns(status *adminapi.TableStatus) *iceberg.Metadata {
	table, err := s.loadForStatus(status.Topic)
	if err != nil {
		return nil
	}
	if status.UUID == "" && status.State != adminapi.TableStarting {
		describeTable(status, &commit.State{Table: table})
	}
	for _, f := range table.Metadata.CurrentSchema().Fields {
		status.Columns = append(status.Columns, adminapi.TableColumn{Name: f.Name, Type: f.Type.String()})
	}
	status.Warnings = append(status.Warnings, s.purgeWarnings(status.Topic, table.Metadata)...)
	status.PartitionedBy = describeSpec(table.Metadata)
	for _, name := range slices.Sorted(maps.Keys(table.Metadata.Refs)) {
		if ref := table.Metadata.Refs[name]; ref.Type == iceberg.Tag {
			status.Tags = append(status.Tags, adminapi.TableTag{Name: name, SnapshotID: ref.SnapshotID})
		}
	}
	split, _ := layoutOf(table.Metadata).SplitColumns() // a corrupt property pauses the table, with that reason
	for _, c := range split {
		status.SplitColumns = append(status.SplitColumns, adminapi.TableSplitColumn(c))
	}
	return table.Metadata
}
