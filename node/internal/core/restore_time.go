package core

// RestoreTimeDocument has the time at which the cluster was restored from a backup, in Unix milliseconds. The retention
// of committed offsets begins no earlier.
const RestoreTimeDocument = "backup/restore-time"
