package node

import (
	"millrace/node/internal/backup"
	"millrace/node/internal/core"
	"millrace/node/internal/tiering"
)

type (
	// RemoteQuery asks a broker about its remote storage, as part of an ActivityQuery.
	RemoteQuery = tiering.Query
	// RemoteCheck has the broker compare the bucket with its partitions, as part of a RemoteQuery.
	RemoteCheck = tiering.Check
	// RemoteReport is the response to a RemoteQuery.
	RemoteReport = tiering.Report
	// RemoteUsage says where the records of a topic are.
	RemoteUsage = tiering.Usage
	// RemotePartition says where the records of a partition are.
	RemotePartition = tiering.PartitionUsage
	// RemoteFindings are the result of a RemoteCheck.
	RemoteFindings = tiering.Findings
	// BackupQuery starts a backup or a restore, as part of an ActivityQuery.
	BackupQuery = backup.Query
	// BackupReport is the response to a BackupQuery.
	BackupReport = backup.Report
	// BackupTopic is a topic of a BackupReport.
	BackupTopic = backup.TopicReport
	// Outcome is the error of such a report.
	Outcome = core.Outcome
)
