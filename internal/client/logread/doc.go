// Package logread reads ranges of partitions as a Kafka client, without a consumer or a group (decision 157). It is the
// only package that sends Fetch requests or decodes their batches, which cmd/dev/hostcheck enforces.
//
// [Reader.Read] visits ranges from their first offset to their last. It follows new leaders, waits out quotas and
// downloads of tiered records, and passes over what compaction has removed. A caller that chooses its next offsets
// from what it has read, such as a search or a stream, uses its steps: [Reader.Locate], [Reader.Fetch] and a [Decoder].
//
// # Memory
//
// A Fetch request limits only compressed bytes, which can expand ten thousand times, and a record of seven bytes takes
// 176 once it is parsed. A Decoder therefore stops after a limit on both, within a batch if it must, and returns the
// offset from which to fetch again.
//
// In a broker with a memory limit, what a Decoder holds beyond one ordinary batch is charged to a shared budget.
// While that is used up, it returns fewer records. Only a batch that is large by itself waits for the budget.
package logread
