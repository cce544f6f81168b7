package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/node/config"
)

// Table is the status of one Iceberg table, with what readers need to find it.
type Table struct {
	// Name is the namespace and the topic.
	Name string `json:"name"`
	adminapi.TableStatus
	Catalog adminapi.TableCatalog `json:"catalog"`
	Storage adminapi.TableStorage `json:"storage"`
}

// Tables returns the tables whose topics the client may describe, without their columns and partitions.
func (k Client) Tables(ctx context.Context) ([]adminapi.TableStatus, error) {
	r, err := tableCall(ctx, k, adminapi.CallTableStatus, &adminapi.TableRequest{})
	if err != nil {
		return nil, err
	}
	return append([]adminapi.TableStatus{}, r.Tables...), nil
}

// DescribeTable returns the table of a topic.
func (k Client) DescribeTable(ctx context.Context, topic string) (*Table, error) {
	r, err := tableCall(ctx, k, adminapi.CallTableStatus, &adminapi.TableRequest{Topic: topic})
	if err != nil {
		return nil, err
	}
	if len(r.Tables) != 1 || r.Tables[0].Topic != topic {
		return nil, &Error{Kind: NotFound, Message: fmt.Sprintf("topic %q has no table", topic), Hint: enableTableHint}
	}
	return &Table{r.Catalog.Namespace + "." + topic, r.Tables[0], r.Catalog, r.Storage}, nil
}

// RebuildTable records that a table is to start again from the beginning of the log.
func (k Client) RebuildTable(ctx context.Context, q adminapi.TableRebuildRequest) error {
	_, err := tableCall(ctx, k, adminapi.CallTableRebuild, &q)
	return err
}

// AcceptTableGaps acknowledges the gaps of a table, and returns how many offsets were not acknowledged before.
func (k Client) AcceptTableGaps(ctx context.Context, topic string) (*adminapi.TableAcceptedGaps, error) {
	return tableCall(ctx, k, adminapi.CallTableAcceptGaps, &adminapi.TableRequest{Topic: topic})
}

// AcceptTableWarnings acknowledges the warnings that make a table's verification fail, and returns them.
func (k Client) AcceptTableWarnings(ctx context.Context, topic string) (*adminapi.TableWarnings, error) {
	return tableCall(ctx, k, adminapi.CallTableAcceptWarnings, &adminapi.TableRequest{Topic: topic})
}

// DropTable removes a stopped table from the built-in catalog.
func (k Client) DropTable(ctx context.Context, q adminapi.TableDropRequest) (*adminapi.TableDropped, error) {
	return tableCall(ctx, k, adminapi.CallTableDrop, &q)
}

const enableTableHint = "`millrace table list` shows the tables; the topic config " + config.TableEnable + "=true creates one"

func tableCall[Q, R any](ctx context.Context, k Client, call adminapi.Call[Q, R], q *Q) (*R, error) {
	id, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	r, err := call.Invoke(k.transport(ctx, id), q)
	return r, tableError(err)
}

func tableError(err error) error {
	if e, ok := errors.AsType[*adminapi.Error](err); ok && int16(e.Code) == kerr.UnknownTopicOrPartition.Code {
		return &Error{Kind: NotFound, Message: e.Error(), Hint: enableTableHint}
	}
	return callError(err)
}

// Reached reports whether the table has all records that were committed at the time of an earlier, active status.
func (t *Table) Reached(earlier *Table) bool {
	if t.State != adminapi.TableActive || t.Rebuilding || len(t.Partitions) < len(earlier.Partitions) {
		return false
	}
	for i, p := range earlier.Partitions {
		if t.Partitions[i].Offset < p.StableEnd {
			return false
		}
	}
	return true
}

// TableFinding is one reason why a table lacks records or column values.
type TableFinding struct {
	// Kind is a state of the table, or rebuilding, warning, partition, open-transaction, gap, unaccepted-gaps, split-column,
	// error-rows, incomplete-rows or undeclared-fields.
	Kind    string `json:"kind"`
	Message string `json:"message"`
	Action  string `json:"action,omitempty"`
}

// maxTableFindings limits the findings of one kind.
const maxTableFindings = 10

// Explain returns what the table is doing, followed by whatever keeps records out of it.
func (t *Table) Explain() []TableFinding {
	all, counts := []TableFinding{t.explainState()}, map[string]int{}
	add := func(kind, message, action string) {
		switch counts[kind]++; {
		case counts[kind] <= maxTableFindings:
			all = append(all, TableFinding{kind, message, action})
		case counts[kind] == maxTableFindings+1:
			all = append(all, TableFinding{kind, "there are more of these", t.command("table describe") + " lists all"})
		}
	}
	if t.Rebuilding {
		add("rebuilding", "a rebuild was requested, and has not begun yet", "")
	}
	for _, warning := range t.Warnings {
		add("warning", warning, "")
	}
	for _, p := range t.Partitions {
		if p.Error != "" {
			add("partition", fmt.Sprintf("partition %d: %s", p.Partition, p.Error), "")
		}
	}
	for _, p := range t.Partitions {
		if p.OpenTransaction {
			add("open-transaction", fmt.Sprintf("partition %d has an open transaction at offset %d, and later records wait for its end",
				p.Partition, p.StableEnd), "if that lasts, run "+t.command("transaction explain"))
		}
	}
	for _, g := range t.Gaps {
		offsets := fmt.Sprintf("offsets %d to %d of partition %d", g.First, g.End-1, g.Partition)
		switch {
		case g.Removed > 0:
			removed := fmt.Sprintf("compaction removed %d of the %s", g.Removed, offsets)
			add("gap", removed+" before they reached the table", "")
		case t.Rebuilt && g.First == 0:
			add("gap", offsets+" were no longer in the log when the table was rebuilt",
				"rows from before the rebuild are under a tag: "+t.command("table describe")+" shows it")
		default:
			add("gap", offsets+" were deleted before they reached the table", "")
		}
	}
	if t.UnacceptedOffsets > 0 {
		add("unaccepted-gaps", "verification fails, because the gaps are not acknowledged", t.command("table accept-gaps")+" acknowledges them")
	}
	for _, c := range t.SplitColumns {
		add("split-column", c.String(), "query both columns")
	}
	return append(all, t.explainRows()...)
}

// explainRows returns why rows lack column values.
func (t *Table) explainRows() (all []TableFinding) {
	if n := t.ErrorRows - t.IncompleteRows; n > 0 {
		all = append(all, TableFinding{"error-rows", human.Count(int(n), "record") + " could not be decoded into columns",
			"select the rows where kafka_error is not null: kafka_value has their bytes"})
	}
	if n := t.IncompleteRows; n > 0 {
		all = append(all, TableFinding{"incomplete-rows", "large values that Debezium did not send are null in " + human.Count(int(n), "row"),
			health.TableIncompleteRows.Action})
	}
	if n := t.UndeclaredRows; n > 0 {
		all = append(all, TableFinding{"undeclared-fields", human.Count(int(n), "record") + " had a field without a column, because the schema does not declare it",
			"kafka_value has their bytes; for plain JSON, register a schema with that field, and run " + t.command("table rebuild")})
	}
	return all
}

func (t *Table) explainState() TableFinding {
	f := TableFinding{Kind: string(t.State), Message: fmt.Sprintf("the table is %s: %s", t.State, t.Reason)}
	switch t.State {
	case adminapi.TableStarting:
		f.Message = "the table is starting: the controller has not compared it with the topic yet"
	case adminapi.TableActive:
		lag := "it is up to date"
		if t.Lag > 0 {
			lag = "it is " + human.Count(int(t.Lag), "offset") + " behind"
		}
		f.Message = fmt.Sprintf("the table is active, and takes new records every %s; %s", t.Interval(), lag)
	case adminapi.TableRetrying:
		f.Action = "remove the cause; the table then continues by itself"
	case adminapi.TablePaused:
		f.Action = "act before the topic's retention deletes the records that wait"
	}
	return f
}

// Interval is the time between two commits.
func (t *Table) Interval() time.Duration { return time.Duration(t.IntervalMs) * time.Millisecond }

func (t *Table) command(name string) string {
	return "`millrace " + name + " " + human.ShellArgument(t.Topic, "TOPIC") + "`"
}

// TablePartitionRemark returns what is most important to know about a partition, or "".
func TablePartitionRemark(p adminapi.TablePartition) string {
	switch {
	case p.Error != "":
		return p.Error
	case p.AtRisk:
		return "near retention or compaction"
	case p.OpenTransaction:
		return "open transaction"
	}
	return ""
}

// TableLags returns the lag of those topics that have an enabled table, with -1 if it is unknown. It is for advice: each of its
// two requests has a time limit, and it omits a topic of which neither tells anything.
func (k Client) TableLags(ctx context.Context, topics []string, limit time.Duration) map[string]int64 {
	lags := map[string]int64{}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tables, err := k.Tables(limited)
	for _, t := range tables {
		if t.State != adminapi.TableStopped && slices.Contains(topics, t.Topic) {
			lags[t.Topic] = -1
			if t.State == adminapi.TableActive {
				lags[t.Topic] = t.Lag
			}
		}
	}
	if err == nil {
		return lags
	}
	limited, cancel = context.WithTimeout(ctx, limit)
	defer cancel()
	described, _ := k.Admin.DescribeTopicConfigs(limited, topics...)
	for _, topic := range described {
		for _, c := range topic.Configs {
			if c.Key == config.TableEnable && c.MaybeValue() == "true" {
				lags[topic.Name] = -1
			}
		}
	}
	return lags
}
