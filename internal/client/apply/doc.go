// Package apply makes a cluster match YAML files, and exports such a file. Except for namespaces it uses the Kafka
// protocol alone, so it works with Apache Kafka too. docs/apply.md has the format, and decisions 49 and 94 the reasons.
//
// [Load] parses files into a [Spec]: a flat list of items, each a topic, a config, an ACL, a quota, a user,
// a namespace or a subject.
// [Cluster.Plan] reads the cluster, compares, and has the brokers validate the changes; it writes nothing. [Cluster.Apply] sends
// the changes in batches, and then compares again until nothing differs.
//
// # The ledger
//
// The compacted topic [LedgerTopic] has one partition, with JSON keys and values. A record is one of:
//
//	named     an owner's file names the item; written before any change, so that two owners detect each other
//	own       the owner has created or adopted the item; written after the creation, and needed to prune without adopting
//	dropped   the file no longer names an item that it does not own; stays until the item is seen to be gone, or is released
//	secret    a salted, slow hash of a value that cannot be read back; removed before the value is set, and written after it
//	location  a digest of the path from which a file was last applied, and of each directory above it
//	revision  a digest of a file that was applied completely, without its secrets; pending until those are hashed
//	secrets   a salted, slow hash of all secrets of a file; the owner's last one is in force, as is its last revision
//	replaced  the hash of a secret from before its owner had such sets, by which a start knows that owner's former set
//	node      the revision and the secrets that a broker has last started with, by which [Cluster.Admit] knows a rollback
//
// A missing record never causes a deletion, so a run may end at any point. Records with another cluster's ID are ignored, as is
// ownership of a topic with another topic ID.
//
// The package prints nothing. No error or change that it returns contains a secret.
package apply
