package core

// RestoreTimeDocument has the time at which the cluster was restored from a backup, in Unix milliseconds. The retention
// of committed offsets begins no earlier. Releases up to 0.5.0 neither write nor read it.
const RestoreTimeDocument = "backup/restore-time"
