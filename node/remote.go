package node

import "millrace/internal/api/adminapi"

type (
	// RemoteQuery asks a broker about its remote storage, as part of an ActivityQuery.
	RemoteQuery = adminapi.RemoteQuery
	// RemoteCheck has the broker compare the bucket with its partitions, as part of a RemoteQuery.
	RemoteCheck = adminapi.RemoteCheck
	// RemoteReport is the response to a RemoteQuery.
	RemoteReport = adminapi.RemoteReport
	// RemoteUsage says where the records of a topic are.
	RemoteUsage = adminapi.Usage
	// RemotePartition says where the records of a partition are.
	RemotePartition = adminapi.RemotePartition
	// RemoteFindings are the result of a RemoteCheck.
	RemoteFindings = adminapi.RemoteFindings
	// BackupQuery starts a backup or a restore, as part of an ActivityQuery.
	BackupQuery = adminapi.BackupQuery
	// BackupReport is the response to a BackupQuery.
	BackupReport = adminapi.BackupReport
	// BackupTopic is a topic of a BackupReport.
	BackupTopic = adminapi.BackupTopic
	// Outcome is the error of such a report.
	Outcome = adminapi.Outcome
)
