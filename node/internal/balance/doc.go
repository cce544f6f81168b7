// Package balance plans partition reassignments (decision 78). [Plan] is a pure function of the cluster metadata and
// the brokers' load reports. The controller (the catalog's leader) calls it periodically and proposes the
// reassignments, which the catalog and the shards carry out.
//
// A partition is reassigned for the first reason that applies:
//
//	missing    a replica is on a lost broker, or two needlessly share a machine or rack
//	growing    no replication factor was specified, and there are now enough brokers for three
//	draining   a broker is being decommissioned
//	full       a broker's disk is more than 80% full
//	topic      a topic's replicas or leaders are uneven, or a leader is outside the preferred racks
//	leaders    a broker leads over 20% more or fewer partitions than the others
//	bytes      a broker stores over 20% more or less than its disk's share of the total
//	traffic    a broker serves over 20% more traffic than the others
//
// The last three reasons, full disks, and replicas that share a machine or rack skip partitions that were
// reassigned within the last hour, because an operator may have placed them. A reassignment for load must
// gain more than it copies, where the gain is how much closer the brokers come to their shares. Leadership
// transfers are preferred to moving data.
//
// Topics are spread without that delay, unless a client reassigned the partition. Plans converge because a
// later reason never makes a reassignment that an earlier one would undo: leaders change for load only if the
// topic stays as even, or in pairs. The exception is a large partition, for which byte balance overrides
// topic balance.
//
// Package store restores the replicas of a broker that returns without its data directory. It does so
// immediately, even while balancing is paused.
//
// [SpreadLanes] plans reassignments between the shards of one leader. They change no replicas, so they neither
// wait for that hour nor start it.
//
// # Concurrency limit
//
// A broker receives at most two transfers (fills) at a time and sends at most four. A partition of 128 MiB or
// more counts as one transfer and a smaller one as a fraction, so hundreds of small partitions can be in
// flight together. Each completed reassignment frees capacity for the next. An unreachable broker does not
// count against the others' limits.
//
// # Member sets
//
// If possible, data goes to a set of brokers that placement uses anyway (catalog.MemberSets) or that already
// exists. This keeps the number of partitions affected by the loss of a few brokers small.
//
// # Large clusters
//
// With more than 17 brokers, plans limit each broker's neighbours (catalog.MaxNeighbours). An optional reassignment
// creates a member set only within half of the limit, or within all of it for a broker with less than 80% of its
// share. A required one prefers brokers within the limit, after failure domains. When all brokers of a copyset have
// too little, whole partitions move there before topics are spread. The replicas of a topic count as even if brokers
// differ by no more than its replication factor.
package balance
