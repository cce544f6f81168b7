// Package datadir opens a broker's data directory, and refuses one that must not be used (decision 38).
//
// [Open] locks the directory, checks its [Identity] against the configuration, and durably counts the start. Marker
// files (marker.go) keep a directory that the cluster has refused from starting again. A [Pair] ties the directory to
// its write-ahead log (WAL), which may be on another volume, and [MoveWAL] relocates that. docs/architecture.md lists
// all files.
//
// A cluster's directory below level.Oldest is refused unchanged, or raised to that level (old_level.go, decision 125).
//
// # Formats
//
// The file "meta" in a data directory is JSON. Format 1 had neither boots nor controllers, and is read as a single-node
// cluster:
//
//	{"format": 3, "cluster.id": "", "node.id": 1, "directory.id": "...", "boots": 3,
//	 "controllers": [{"node.id": 1, "directory.id": "...", "replica": 1}, ...], "used": true, "level": 2, "generation": 1}
//
// Once the catalog's membership has changed, the file also has this node's replica number, "replica": 4, and all peer
// addresses: "peers": [{"node.id": 1, "address": "10.0.0.1:9192"}, ...].
//
// A directory without a cluster has format 2, which lacks level and generation. So had a cluster at feature level 1.
//
// pairing_file.go describes the two files "pairing".
package datadir
