package adminapi

import "encoding/json"

// The calls for Iceberg tables. Any broker serves them. A table that does not exist is UNKNOWN_TOPIC_OR_PARTITION.
const (
	// CallTableStatus asks the active controller. It needs DESCRIBE on a topic, and omits the other tables.
	CallTableStatus Call[TableRequest, TableReport] = "table.status"
	// CallTableNames lists the tables of the built-in catalog for whose topics the client has DESCRIBE.
	CallTableNames Call[struct{}, TableNames] = "table.names"
	// CallTableLoad reads a table of the built-in catalog. It needs READ on the topic.
	CallTableLoad Call[TableRequest, TableMetadata] = "table.load"
	// CallTableRebuild records that a table is to be rebuilt from the log. TableStatus.Rebuilding is set until the table
	// has started again. It needs READ and ALTER_CONFIGS on the topic.
	CallTableRebuild Call[TableRebuildRequest, struct{}] = "table.rebuild"
	// CallTableAcceptGaps acknowledges the gaps that a table has now. It needs ALTER_CONFIGS on the topic.
	CallTableAcceptGaps Call[TableRequest, TableAcceptedGaps] = "table.accept-gaps"
	// CallTableAcceptWarnings acknowledges and returns the present warnings that make a verification fail.
	// It needs ALTER_CONFIGS on the topic.
	CallTableAcceptWarnings Call[TableRequest, TableWarnings] = "table.accept-warnings"
	// CallTableDrop removes a stopped table from the built-in catalog. It needs DELETE on the topic.
	CallTableDrop Call[TableDropRequest, TableDropped] = "table.drop"
)

// TableAcceptedGaps counts the offsets that were not acknowledged before.
type TableAcceptedGaps struct {
	Offsets int64 `json:"offsets"`
}

// TableWarnings has the warnings that were not acknowledged before.
type TableWarnings struct {
	Warnings []string `json:"warnings"`
}

// TableDropRequest drops a table. Unless KeepFiles is set, the controller then deletes its files.
type TableDropRequest struct {
	Topic     string `json:"topic"`
	KeepFiles bool   `json:"keepFiles,omitempty"`
}

// TableDropped has the last metadata file of a dropped table.
type TableDropped struct {
	MetadataLocation string `json:"metadataLocation"`
}

// TableRequest names a table by its topic. For CallTableStatus, an empty one selects all, without columns and partitions.
type TableRequest struct {
	Topic string `json:"topic,omitempty"`
}

// TableRebuildRequest starts a table again from the beginning of the log.
type TableRebuildRequest struct {
	Topic string `json:"topic"`
	// TakeOver permits it for a table in an external catalog that another cluster has written. It needs ALTER on the cluster.
	TakeOver bool `json:"takeOver,omitempty"`
	// KeepRows takes over a table of the built-in catalog without emptying it, before the call returns. It fails if the
	// other cluster has committed to that table.
	KeepRows bool `json:"keepRows,omitempty"`
}

// TableNames are the tables of the built-in catalog, sorted. They include those of deleted topics.
type TableNames struct {
	Namespace string   `json:"namespace"`
	Tables    []string `json:"tables"`
}

// TableMetadata is the current metadata file of a table.
type TableMetadata struct {
	Namespace string          `json:"namespace"`
	Location  string          `json:"metadataLocation"`
	Metadata  json.RawMessage `json:"metadata"`
	Storage   TableStorage    `json:"storage"`
}

// TableStorage is table.url, taken apart for readers.
type TableStorage struct {
	// URL has no parameters. It is empty if there is no storage for tables.
	URL      string `json:"url"`
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`
}

// TableCatalog describes the catalog, without secrets.
type TableCatalog struct {
	Namespace string `json:"namespace"`
	// URL is empty for the built-in catalog.
	URL       string `json:"url,omitempty"`
	Warehouse string `json:"warehouse,omitempty"`
	Auth      string `json:"auth,omitempty"`
}

// TableReport is the status of tables, sorted by topic.
type TableReport struct {
	Catalog TableCatalog  `json:"catalog"`
	Storage TableStorage  `json:"storage"`
	Tables  []TableStatus `json:"tables"`
}

// TableState says whether a table follows its topic.
type TableState string

// The states of a table.
const (
	// TableStarting means that the active controller has not completed a commit interval for the table yet.
	TableStarting TableState = "starting"
	TableActive   TableState = "active"
	// TableRetrying means that the last attempt has failed, at least for one partition.
	TableRetrying TableState = "retrying"
	// TablePaused needs an operator.
	TablePaused TableState = "paused"
	// TableStopped means that the topic is deleted, or has table.enable=false.
	TableStopped TableState = "stopped"
)

// TableStatus is what the active controller last saw of a table. Times are in milliseconds since 1970, or 0.
type TableStatus struct {
	Topic string     `json:"topic"`
	State TableState `json:"state"`
	// Reason explains the states retrying, paused and stopped.
	Reason     string `json:"reason,omitempty"`
	Rebuilding bool   `json:"rebuilding,omitempty"`
	// Warnings concern a table in any state, such as retention that is about to leave a gap, or a missing column.
	Warnings   []string `json:"warnings,omitempty"`
	IntervalMs int64    `json:"intervalMs"`
	// NotChecked lists the ways in which an upsert table can differ from its database without a warning.
	NotChecked []string `json:"notChecked,omitempty"`

	// UUID is empty if the table has not been loaded. The fields below are unknown then.
	UUID             string `json:"uuid,omitempty"`
	Location         string `json:"location,omitempty"`
	MetadataLocation string `json:"metadataLocation,omitempty"`
	Snapshots        int    `json:"snapshots"`
	Rows             int64  `json:"rows"`
	Files            int64  `json:"files"`
	Bytes            int64  `json:"bytes"`
	// ErrorRows counts the rows that were written with a kafka_error. An upsert table subtracts
	// those that it replaces. IncompleteRows is the part that lacks values which Debezium did not send.
	ErrorRows      int64 `json:"errorRows"`
	IncompleteRows int64 `json:"incompleteRows,omitempty"`
	// UndeclaredRows counts the rows that were written with a field which their schema does not declare.
	UndeclaredRows int64 `json:"undeclaredRows,omitempty"`
	LastCommitMs   int64 `json:"lastCommitMs,omitempty"`
	// Lag is the number of offsets that read_committed consumers can read and the table lacks.
	Lag int64 `json:"lag"`

	Gaps       []TableGap       `json:"gaps,omitempty"`
	Columns    []TableColumn    `json:"columns,omitempty"`
	Partitions []TablePartition `json:"partitions,omitempty"`
	// SplitColumns are known only together with Columns.
	SplitColumns []TableSplitColumn `json:"splitColumns,omitempty"`
	// PartitionedBy and Tags are known only together with Columns.
	PartitionedBy []string   `json:"partitionedBy,omitempty"`
	Tags          []TableTag `json:"tags,omitempty"`
	// Rebuilt means that the table has been rebuilt, so that a gap from offset 0 may have had rows before.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// UnacceptedOffsets counts the offsets in gaps that no operator has acknowledged.
	UnacceptedOffsets int64 `json:"unacceptedOffsets,omitempty"`
}

// TableTag names a snapshot that does not expire. Its id is a JSON string, because it needs all 64 bits.
type TableTag struct {
	Name       string `json:"name"`
	SnapshotID int64  `json:"snapshotId,string"`
}

// TableSplitColumn was added because an older column cannot hold the new type of its field.
type TableSplitColumn struct {
	Name   string `json:"name"`
	Beside string `json:"beside"`
}

func (c TableSplitColumn) String() string {
	return "a field has changed its type: the column " + c.Name + " has the values that " + c.Beside + " cannot hold"
}

// TableColumn is a top-level column.
type TableColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// TablePartition compares a table with one partition of its topic.
type TablePartition struct {
	Partition int32 `json:"partition"`
	// Offset is the first one that the table lacks.
	Offset int64 `json:"offset"`
	// LogStart and StableEnd are -1 if the leader has not responded.
	LogStart  int64 `json:"logStart"`
	StableEnd int64 `json:"stableEnd"`
	// OpenTransaction means that the log has records after StableEnd.
	OpenTransaction bool `json:"openTransaction,omitempty"`
	// AtRisk means that the record at Offset is near its removal by retention or compaction, or is gone.
	AtRisk bool   `json:"atRisk,omitempty"`
	Error  string `json:"error,omitempty"`
}

// TableGap is a range of offsets, without End, that was deleted before it reached the table.
type TableGap struct {
	Partition int32 `json:"partition"`
	First     int64 `json:"first"`
	End       int64 `json:"end"`
	// Removed, unless it is 0, counts the offsets of the range that compaction had removed. The table has the others.
	Removed int64 `json:"removed,omitempty"`
}
