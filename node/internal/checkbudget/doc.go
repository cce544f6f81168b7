// Package checkbudget limits the CPU time of schema validation on produce, and shares it among teams (decision 156).
//
// A schema's owner decides what a record costs: six bytes can take ten milliseconds. Each batch therefore has one
// [Budget], which grows with the records that it has checked.
//
// Batches are checked in slots of their own, so they never occupy the slots of Tasks.Compute, which decompression,
// authentication, snapshots and tables wait for. A batch begins in an ordinary slot. If it costs far more than its size
// suggests, it begins again in one of the slots for costly batches, which have half of the cores. Holders, such as
// namespaces, take turns at both kinds.
package checkbudget
