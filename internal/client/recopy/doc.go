// Package recopy produces records again after two clusters have diverged. It implements `millrace mirror restore`
// ([RestoreLost]) and `millrace mirror copy-back` ([CopyBack]); docs/mirroring.md has the procedures. It also
// implements `millrace recover copies restore` ([RestoreCopies]), whose source is a replica that a broker has set aside.
//
// All are Kafka clients that run on the operator's machine, outside the simulator. They work in two phases:
//
//  1. The plan reads the logs, schemas and group offsets, and changes nothing. A dry run ends here. What it cannot prove
//     becomes a risk in the [Report], which the operator must accept with the report's code.
//  2. The run writes schemas first, so that no consumer sees an unknown id, and then records. CopyBack fences its topics
//     before it runs, and also moves consumer groups to the offsets of the copies.
//
// Each record is produced once. The transaction that writes a part of a range also commits the progress, as the offset of
// a group. A repeated run continues from there, and fences a concurrent one through the transactional id. Each copy has
// the header millrace.origin.offset, by which a later run recognizes a record that has already been copied.
//
// A compacted log loses its tombstones, so its records do not show every deletion. Where offsets are gone, the plan
// compares keys (missing_keys.go, restore_keys.go). A missing key proves no deletion, so the operator decides.
// So does the operator where a copy would replace a value that may be newer.
//
// The guards of a copy also serve `millrace produce` and /t (decision 112): [NewerValues] finds records that would
// replace newer ones, and [Ages] those that retention would delete at once. A [Policy] tells them what the topic does.
//
// The JSON form of a Report is the commands' --json output, so its fields must not be renamed or removed. The package
// prints nothing. Its refusals are of the type [admin.Error].
package recopy
