// Package schemas is the state machine of the Schema Registry: the records of the topic _schemas, the immutable [Image]
// that they add up to, and the decisions that produce new records (decision 17). It is pure. It neither reads the log
// nor parses schemas.
//
// A decision is a method of an image that returns the records to write. The caller appends them as one batch, on condition that the
// log still ends where the image does, and decides again if it does not.
//
// # Records
//
// The topic has one compacted partition, with JSON keys and values in Confluent's format:
//
//	{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}          {"subject":"s","version":1,"id":7,"schema":"…","deleted":false}
//	{"keytype":"CONFIG","subject":"s","magic":0}                      {"subject":"s","compatibilityLevel":"FULL"}
//	{"keytype":"MODE","subject":"s","magic":0}                        {"subject":"s","mode":"READONLY"}
//	{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}              {"subject":"s","version":3}
//	{"keytype":"CONTEXT","tenant":"default","context":".x","magic":0} {"tenant":"default","context":".x"}
//	{"keytype":"NOOP","magic":0}                                      {"ids":{".":501},"deleted":[…]}
//	{"keytype":"NOOP","subject":"retired-id-7","magic":0}             {"retired":{"context":".","id":7,"sha256":"…",…}}
//
// Other registries write variations, all of which are read:
//
//   - Keys differ in field order, spacing and "subject":null. Compaction compares bytes, so the image remembers each spelling of a key.
//     A change uses the latest spelling, and a deletion writes a tombstone for all of them.
//   - Karapace deletes with an empty value instead of a null one.
//   - Redpanda's keys have a sequence number. Of several records with one number, the first counts.
//   - Confluent's CLEAR_SUBJECT drops the soft-deleted versions of a subject.
//   - An id may have two texts. The first one is served.
//
// # Ids
//
// An id belongs to a context, and never stands for two schemas: records that carry it would decode as something else. Compaction
// removes permanently deleted versions, so each permanent deletion also writes the highest ids into the value of the NOOP record, which
// other registries ignore. That value also has the digests of the last ids deleted, so that exactly the same schema gets its id back.
// From feature level 7 on, each deleted id also keeps its digest in a NOOP record of its own, against which imports are checked.
//
// Two clusters that share a registry's past give different schemas the same version number, and so the same key. The records of one
// are therefore never appended to the other's: [Image.Merge] decides what it takes over.
//
// # GUIDs
//
// A schema is found under the GUID that its record states, the one that Confluent computes, and the one that feature level 6 computed
// (guid.go). [Unframe] reads an id or a GUID from a record, and [Image.Resolve] decides which context's schema it means.
package schemas
