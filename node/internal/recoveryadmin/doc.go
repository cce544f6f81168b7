// Package recoveryadmin serves the operator's steps after a recovery; docs/recovering.md has the procedures.
//
// # The review of configs
//
// Recovered metadata may have outdated configs, so [catalog.RequireReview] marks its topics. Retention, compaction,
// mirrors, tiered storage, tables and the pruning of backups check that mark before they delete by a config. This
// package removes it. The mark is a document and not a config, so that no tool which sets configs can remove it.
//
// # Set-aside copies
//
// Each broker reports, reads and discards its own copies (package aside). Clients ask every broker, and produce the
// records themselves (internal/client/recopy), so a restore has the permissions and quotas of its user.
package recoveryadmin
