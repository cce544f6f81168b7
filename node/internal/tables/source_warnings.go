package tables

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/ordered"
	"millrace/internal/table/tabledata"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

const warningDocuments = "tables/warnings/"

// maxMissingColumns limits the names in a warning.
const maxMissingColumns = 20

// sourceWarnings says how a table may differ from its source although it matches its log. It is a document
// in the cluster metadata, so every broker can report it, also while the table is starting, paused or stopped.
type sourceWarnings struct {
	Identity string `json:"table"`
	// Missing and Accepted are the columns that events have stopped carrying. An operator has acknowledged the latter.
	Missing  []string `json:"missing,omitempty"`
	Accepted []string `json:"accepted,omitempty"`
	// Carried has the highest tabledata.MissingColumn.LastCarried of each.
	Carried map[string]int64 `json:"carried"`
	// Added and AcceptedAdded are the new columns with a default, which older rows lack. An operator has acknowledged
	// the latter. Both are recorded from feature level 11 on.
	Added         []string `json:"added,omitempty"`
	AcceptedAdded []string `json:"acceptedAdded,omitempty"`
	// Ambiguous and AcceptedAmbiguous are the same for tabledata.Layout.AmbiguousFields, in any mode of table.
	Ambiguous         []string `json:"ambiguous,omitempty"`
	AcceptedAmbiguous []string `json:"acceptedAmbiguous,omitempty"`
	// AcceptedIncomplete counts the rows without a large value that an operator has acknowledged. It is recorded
	// from feature level 13 on.
	AcceptedIncomplete int64 `json:"acceptedIncomplete,omitempty"`
	// Snapshot is the beginning of the last full snapshot that was checked. Unrepeated counts the older rows, until
	// they are acknowledged. Partitions counts those of the topic.
	Snapshot   commit.SourceRow `json:"snapshot,omitzero"`
	Unrepeated int64            `json:"unrepeated,omitempty"`
	Partitions int              `json:"partitions,omitempty"`
	// CheckedAt is the sum of the table's offsets when those rows were first counted.
	CheckedAt int64 `json:"checkedAt,omitempty"`
}

func warningsOf(image *catalog.Image, topic string) (w sourceWarnings) {
	image.Document(warningDocuments+topic, &w)
	return w
}

// setColumns keeps the acknowledgement of a column, unless it has returned and was lost again.
func (w *sourceWarnings) setColumns(missing []tabledata.MissingColumn) {
	accepted, carried := w.Accepted, w.Carried
	w.Missing, w.Accepted, w.Carried = nil, nil, map[string]int64{}
	for _, c := range missing {
		w.Carried[c.Name] = max(c.LastCarried, carried[c.Name])
		if slices.Contains(accepted, c.Name) && c.LastCarried <= carried[c.Name] {
			w.Accepted = append(w.Accepted, c.Name)
		} else {
			w.Missing = append(w.Missing, c.Name)
		}
	}
}

// without returns nil if nothing remains, as does a stored document.
func without(names, excluded []string) (rest []string) {
	for _, name := range names {
		if !slices.Contains(excluded, name) {
			rest = append(rest, name)
		}
	}
	return rest
}

func quoteColumns(names []string) string {
	quoted := make([]string, min(len(names), maxMissingColumns))
	for i := range quoted {
		quoted[i] = fmt.Sprintf("%q", names[i])
	}
	if len(quoted) < len(names) {
		quoted = append(quoted, "and others")
	}
	return strings.Join(quoted, ", ")
}

func (w sourceWarnings) problems(topic string) (all []health.Problem) {
	subject := health.Subject{Topic: topic}
	if len(w.Missing) > 0 {
		message := fmt.Sprintf("events of %s have stopped carrying columns, so their rows have null in %s",
			topic, quoteColumns(w.Missing))
		all = append(all, health.TableMissingColumns.Problem(subject, message))
	}
	if len(w.Added) > 0 {
		message := fmt.Sprintf("the source of %s has new columns with a default, so older rows wrongly have null in %s",
			topic, quoteColumns(w.Added))
		p := health.TableMissingColumns.Because(subject, message, "the database sends no events for existing rows")
		p.Action = "take a snapshot (docs/debezium.md#missing-columns); " +
			"after an incremental one, run `millrace table accept-warnings " + topic + "`"
		all = append(all, p)
	}
	if w.Unrepeated > 0 {
		noun := "rows"
		if w.Unrepeated == 1 {
			noun = "row"
		}
		message := fmt.Sprintf("the table of %s keeps %d %s that a completed snapshot did not repeat (WHERE %s)",
			topic, w.Unrepeated, noun, w.unrepeatedCondition())
		all = append(all, health.TableUnrepeatedRows.Problem(subject, message))
	}
	return all
}

// unrepeatedCondition selects in SQL what commit.Upserter.CountOlder counts.
func (w sourceWarnings) unrepeatedCondition() string {
	byOffset := fmt.Sprint("kafka_offset < ", w.Snapshot.Offset)
	if w.Partitions == 1 {
		return byOffset
	}
	return fmt.Sprintf("CASE kafka_partition WHEN %d THEN %s ELSE kafka_timestamp < '%s' END",
		w.Snapshot.Partition, byOffset, time.UnixMicro(w.Snapshot.Timestamp).UTC().Format(time.RFC3339Nano))
}

// texts returns each warning with its remedy.
func (w sourceWarnings) texts(topic string) (all []string) {
	for _, p := range w.problems(topic) {
		all = append(all, p.Message+"; "+p.Action)
	}
	if len(w.Ambiguous) > 0 {
		all = append(all, w.ambiguity(topic)+"; check their history (docs/tables.md#schema-changes), "+
			"and run `millrace table accept-warnings "+topic+"`")
	}
	return all
}

func (w sourceWarnings) ambiguity(topic string) string {
	return fmt.Sprintf("the table of %s may put fields in the column of another, because aliases are ambiguous: %s",
		topic, quoteColumns(w.Ambiguous))
}

// incompleteRows describes the rows that lack large values, or returns "" if all are acknowledged.
func incompleteRows(topic string, w sourceWarnings, state *commit.State) string {
	rows := state.Position.IncompleteRows
	if w.Identity == identityOf(state) {
		rows -= w.AcceptedIncomplete
	}
	if rows <= 0 {
		return ""
	}
	return fmt.Sprintf("the table of %s has rows that lack large values: %d", topic, rows)
}

// acceptIncompleteRows acknowledges the rows that lack large values, and returns their warning if there was one.
func (s *Service) acceptIncompleteRows(topic string, w *sourceWarnings) (warnings []string) {
	s.loads.Acquire()
	_, state, err := s.loadTable(topic)
	s.loads.Release()
	// The other warnings need no bucket. A verification keeps failing for the rows that are not acknowledged here.
	if err != nil || w.Identity != identityOf(state) {
		return nil
	}
	if text := incompleteRows(topic, *w, state); text != "" {
		w.AcceptedIncomplete, warnings = state.Position.IncompleteRows, []string{text}
	}
	return warnings
}

func (s *Service) serveAcceptWarnings(c *core.Request, q *adminapi.TableRequest) (*adminapi.TableWarnings, error) {
	needed := core.OnTopic(access.AlterConfigs, q.Topic)
	if err := c.Authorize(needed).Err(); err != nil {
		return nil, err
	}
	c.AuditChange(needed, "table accept-warnings")
	defer c.EndWait(c.BeginWait())
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	if len(s.tableNames(image, q.Topic)) == 0 {
		return nil, noTable(q.Topic)
	}
	if err := s.guardFor(c).checkCurrent(q.Topic, true); err != nil {
		return nil, err
	}
	var w sourceWarnings
	key, accepted := warningDocuments+q.Topic, &adminapi.TableWarnings{Warnings: []string{}}
	version := image.Document(key, &w)
	for _, p := range w.problems(q.Topic) {
		accepted.Warnings = append(accepted.Warnings, p.Message)
	}
	if len(w.Ambiguous) > 0 {
		accepted.Warnings = append(accepted.Warnings, w.ambiguity(q.Topic))
	}
	accepted.Warnings = append(accepted.Warnings, s.acceptIncompleteRows(q.Topic, &w)...)
	if len(accepted.Warnings) == 0 {
		return accepted, nil
	}
	w.Accepted = append(w.Accepted, w.Missing...)
	w.AcceptedAdded = append(w.AcceptedAdded, w.Added...)
	w.AcceptedAmbiguous = append(w.AcceptedAmbiguous, w.Ambiguous...)
	w.Missing, w.Added, w.Ambiguous, w.Unrepeated = nil, nil, nil, 0
	if err := s.broker.Change(catalog.NewDocument(key, version, w)); err != nil {
		return nil, err
	}
	if running, found := s.committers.Load().Get(ordered.String(q.Topic)); found {
		running.waiter.Wake() // it may have paused for aliases
	}
	return accepted, nil
}
