// Package disk has the disks of a test cluster: [Memory], a host.Disk without files, and [Volatile], a layer over any host.Disk
// that loses unsynced changes in a power failure.
//
// Volatile writes through at once, and keeps an undo log: for each file its synced size and the synced bytes that were overwritten,
// and for the whole disk the changes of names in their order. A sync discards the log instead of reaching the device, and a power
// failure applies it. As in a journaling file system, the sync of one directory makes all earlier changes of names durable.
//
// Neither type blocks, other than on a mutex that is never held over a wait, so both work inside testing/synctest.
package disk
