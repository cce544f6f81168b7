// Package balance decides which partitions are to live on other brokers. [Plan] is a pure function of the catalog and of
// what the brokers tell of themselves. Whoever leads the catalog calls it now and then and proposes the moves; the catalog
// and the shards do the rest.
//
// The first reason that holds for a partition moves it:
//
//	missing    a replica stands on a broker that is gone, or two share a machine or rack without need
//	growing    nobody has chosen a replication factor, and there are enough brokers for three now
//	draining   a broker is to lose what it has
//	full       a broker's disk is used by more than 80 %
//	topic      a topic's replicas or leaders are uneven, or a leader is outside the preferred racks
//	leaders    a broker leads over 20 % more or less than the others
//	bytes      a broker holds over 20 % more or less than its disk's part of everything
//	traffic    a broker serves over 20 % more than the others
//
// The last three, full disks, and replicas that share a machine or rack leave partitions alone that have moved within the hour:
// somebody may have put them there. For the sake of an even load a move must bring more than it copies, by what
// brokers are nearer to their part afterwards. Leadership goes to another replica before data goes to another broker.
//
// Topics are spread without that wait, unless a client has moved the partition. Plans converge because a later reason never
// makes a move that an earlier one would undo: leaders change for load only where the topic stays as even, or in pairs. The
// exception is a large partition, for which the bytes have the last word and the topic yields.
//
// A broker that comes back without its data directory gets its replicas again from package store: at once, also while balancing
// is paused.
//
// # The window
//
// Two fills go into a broker at once, and four out of one. A partition of 128 MiB or more is a fill, a small one a part of one:
// hundreds of small ones are under way together. Each move that ends makes room for the next one. A broker that is silent counts
// for nobody else.
//
// # Member sets
//
// Data goes to sets of brokers that partitions are placed on anyway (catalog.MemberSets), or that exist already, as long as one
// fits. So the loss of a few brokers still hits few partitions.
package balance
