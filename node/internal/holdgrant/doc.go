// Package holdgrant records in which topics a share group's hold and record copies are permitted (decision 101).
//
// The hold is a config of the group, but it suspends the retention of topics. With an authorizer, package groups
// therefore checks ALTER_CONFIGS on a topic when the hold is raised and when the group subscribes, and stores the
// outcome here. Retention reads only this record, so a later change of ACLs deletes no job.
//
// # Documents
//
// They are in the cluster metadata. HASH is the SHA-256 of the group's ID, in hex.
//
//	hold/HASH          {"Bytes": the hold that was checked, "Setter": a principal, if the group had no topic}
//	hold/HASH/TOPIC    the size that is permitted in that topic
//	copies/HASH        {"Setter": the principal that last changed the dead letter topic or the copies}
//	copies/HASH/TOPIC  true: copies of that topic's records are permitted
//
// A hold without a record, or with another value than Bytes, was not set under this check: it is older, or from an
// older backup. It applies in all of the group's topics. So do copies without a record, until the next subscription
// gives them one with an unknown setter. Backups have all these documents, and a mirror copies them with the configs.
package holdgrant
