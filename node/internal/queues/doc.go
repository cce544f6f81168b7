// Package queues serves the operator's view of share groups at the leaders of partitions: who holds which records, why a record
// waits, and the replay of dead letters.
//
// Package adminapi declares its calls. A broker responds only for the partitions that it leads, so
// there are no peer calls and no tasks. Package internal/client/admin finds the leaders and merges their reports.
//
// # Replay
//
// The client reads the dead letter topic and sends the offsets that the letters name. The leader checks that each record is still
// in the log, and proposes queue.Again for those that the group has finished. A request is applied entirely or not at all. It may
// be repeated: an offset that is not finished does not change. Replays exclude each other at their group's
// coordinator (decision 148), of which the leader knows nothing.
//
// # ACLs
//
// Totals and statuses need DESCRIBE on the group and the topic, and the keys in a status READ on the topic. A replay, also as a dry
// run, needs READ on the group, the topic and the dead letter topic. Opening a queue needs READ on the first two.
// The retention holds on a topic, and whether it delays jobs, need DESCRIBE on it.
package queues
