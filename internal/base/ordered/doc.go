// Package ordered is a persistent ordered map: a treap with immutable nodes.
//
// [Map.Set] and [Map.Delete] return a new map that shares everything except the path to the key with the old
// one. A change costs O(log n), so a task can publish a map in a host.Snapshot after every change and keep
// updating its own. A node's priority is a hash of its key, so the shape depends only on the set of keys: two
// replicas with the same keys have the same tree.
//
// [Diff] walks two versions of a map and skips shared subtrees. Reconcilers use it to find the changes in a
// new image without scanning all of it.
package ordered
