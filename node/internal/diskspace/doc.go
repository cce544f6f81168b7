// Package diskspace measures the free bytes and inodes of a broker's volumes, and decides which writes they allow.
//
// Applying a committed entry must never hit a full disk, so a [Monitor] counts accepted but unwritten data as used. As
// space runs out, it stops the copies of reassignments first, then produce requests, then new partitions, and internal
// topics last. It also maintains the reserve files, which package datadir deletes in order to start on a full disk.
package diskspace
