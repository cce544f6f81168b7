package main

// listedAs has the names under which api/ lists internal types that have moved since. The public packages have no
// alias for them, so a program reaches them through fields.
var listedAs = map[string]string{
	"millrace/internal/adminapi.BackupPartition":  "millrace/node/internal/backup.PartitionReport",
	"millrace/internal/adminapi.GroupLag":         "millrace/node/internal/groups.GroupLag",
	"millrace/internal/adminapi.MirrorLostTopic":  "millrace/node/internal/mirror.LostTopic",
	"millrace/internal/adminapi.MirrorOperation":  "millrace/node/internal/mirror.Operation",
	"millrace/internal/adminapi.MirrorPartition":  "millrace/node/internal/mirror.PartitionStatus",
	"millrace/internal/adminapi.MirrorSource":     "millrace/node/internal/mirror/source.Address",
	"millrace/internal/adminapi.QueueTotals":      "millrace/node/internal/queues.Totals",
	"millrace/internal/adminapi.RemoteDamage":     "millrace/node/internal/tiering.Damage",
	"millrace/internal/adminapi.RemoteTestResult": "millrace/node/internal/tiering.TestResult",
	"millrace/internal/adminapi.ReplicaCopy":      "millrace/node/store.Copy",

	"millrace/node/store/internal/diskhealth.Condition": "millrace/node/store.DiskCondition",
}

// listedIn has the paths under which api/ lists internal packages that have moved since.
var listedIn = map[string]string{"millrace/internal/api/adminapi": "millrace/internal/adminapi"}
