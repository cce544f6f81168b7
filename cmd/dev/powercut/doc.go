// Command powercut cuts the power of three real brokers under load, and verifies that nothing acknowledged is lost.
//
//	powercut --broker build/millrace --rounds 10 --seed 1
//
// Each broker has an ext4 file system on a modelled disk with a volatile write cache (cmd/internal/loopdisk). A cut discards the
// page cache, and all or a random part of the sectors that the disk has not flushed.
//
// The load (load.go) has idempotent producers of small batches and of batches above 64 KiB, which brokers stage, and transactions
// and offset commits. A round waits until each kind has been acknowledged, stalls the disk of a partition's leader for 100 to
// 1,000 ms, and cuts the power as its scenario says (scenarios.go). The clients keep retrying through the cut.
//
// Where the third broker restarts late, the other two may have to wait for it after a torn write. They must report
// that, and the run counts how often it happens (waits.go). --late plays only those scenarios.
//
// With --two-replicas the topic has two replicas, and some rounds cut the power during a takeover or a return instead.
//
// After each round, the check (check.go) reads every replica from its first offset, and compares it with all acknowledgements of
// the run. It also reads with read_committed, and fetches every committed offset.
//
// The last round is a control: all disks ignore flushes before the cut. The run fails unless the check then reports a loss of each
// kind.
//
// The seed selects the stalls, the victims and the surviving sectors, but real processes do not repeat a run. A failed run keeps
// the brokers' logs. Without Linux, root, loop devices or FUSE, the command prints a line that begins with "skipped:", reports
// that to the gate, and exits with 0.
package main
