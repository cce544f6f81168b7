// Package level defines the cluster's feature levels: the formats and features that all of its brokers
// support.
//
// A release reads every format since level 1, but runs only from [Oldest] on, and migrates older data at the start
// (decision 125). It writes the formats of the cluster's level rather than its newest. Each node can therefore be
// upgraded separately, and rolled back to the previous release until the upgrade is finished. Only the catalog command
// Raise (`millrace cluster upgrade --finish`, or a migration) raises the level. It is never lowered.
//
// The catalog stores the level as the feature "millrace.version"; a cluster without that record is at level
// 1. The file "meta" in each data directory repeats the level, and is durable before the node writes anything
// in that level's formats. An older release therefore rejects the directory before reading the log.
//
// # Usage
//
// Code that writes a format of a later level, or offers a feature that older releases do not support, checks
// the level first:
//
//	if set.Level() < level.Fourteen { ... the level 13 format, or an error that says how to finish the upgrade ... }
//
// Readers accept both formats. A pure state machine checks its image (catalog.Image.Level). levels.go lists
// the features of each level, which are shown to operators while an upgrade is unfinished.
package level
