// Command soak runs three real brokers through a compressed month, compares what they store with what was written, and fails if
// their use of a resource keeps rising. It needs Linux, root and about 2 GiB of memory:
//
//	soak [--minutes 60] [--broker build/millrace] [--dir build/soak-runs] [--swaps=false]
//
// It runs in mount and network namespaces of its own, which vanish with it. There each broker has a small tmpfs that is three
// quarters full, the bucket is a directory, and /etc/hosts has the brokers' names.
//
// The run has 30 days, or fewer if a day would be shorter than 40 seconds. Retention and expiration are scaled to match. A day has
// three phases:
//
//  1. Load. All workloads run: retention and tiering (stream.go), compaction with deletes (compacted.go), transactions
//     (transactions.go), a share group (queue.go), and short-lived topics and groups (churn.go). Meanwhile broker 2 or 3 is stopped
//     or killed and starts at a new address, or the two swap addresses. Names resolve to the old addresses for some seconds.
//  2. Comparison. Each workload reads its topics and compares every record with its model. The replica that is read changes daily.
//  3. Idle period. No client is connected. The brokers' I/O is measured, and then one sample of each resource is taken (sample.go).
//
// Broker 1 is never restarted, so that restarts cannot hide a leak. The first days are a warm-up, and trend.go judges the samples of
// the others. A run also fails if it has too few samples, if a workload or a reader makes no progress, if a broker exits, or if free space falls
// below half of the brokers' reserve.
//
// The brokers' logs, the samples, and profiles of broker 1 after the warm-up and on the last day are kept in a new directory below --dir.
//
// The workloads keep models of their own, since package linearizability needs a complete history, which grows with the run.
package main
