// Package imports is what mirrors and restores share: partitions that take batches as they are, instead of from producers.
//
// The cluster metadata says which topics import (catalog.Import). The leader of each partition repeats that in the partition's own
// replicated state, with the number of the metadata change. Whether a batch of a producer or of the source is admitted depends on
// that state, so a broker with stale metadata can never mix the two.
//
// Imported batches keep their leader epochs. Java consumers stall if a partition's leader epoch is below one that they have seen,
// so the epoch base is raised above a batch's epoch before the batch is appended. The end of an import raises it once more, by a
// random stride: new records then have epochs that neither the source nor another mirror of it uses, and a failback can find the
// point of divergence by them.
package imports
