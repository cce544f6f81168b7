// Package namespaces gives teams that share a cluster their limits, and shows what they use (decision 150).
//
// A namespace is a topic prefix with an owner and limits (catalog.Namespace). The catalog enforces those on partitions,
// replicas and retention when it applies a client's command (catalog.WithinLimits). This package has the admin calls,
// and the budget in bytes.
//
// # Budgets
//
// The controller surveys the sizes of all replicas, as the balancer does, and records in the cluster metadata when a
// namespace reaches 80% or all of its budget, or falls below. The leaders of partitions refuse producers by that
// verdict, so it stands without a controller. A cluster without namespaces runs no survey. Sizes count whole blocks
// for each file, and come with the holds that keep records beyond retention (package holds).
//
// # Last use
//
// A broker that serves a topic's first write or read of a day records that day in the cluster metadata, without
// delaying the request (decision 151). All other requests only compare their day with the recorded one.
package namespaces
