// Command durability verifies that the broker sends no produce response before the acknowledged records are
// on disk.
//
//	durability --broker build/millrace
//	durability --broker build/millrace-nosync --expect-violation
//
// Killing a process preserves the kernel's page cache, so it proves nothing about a power failure. This
// command instead runs the broker under strace, which records the start and end of each system call. A
// producer sends records with a unique marker at both ends, over several connections with several requests in
// flight, with acks=1 and acks=all, in sizes from 100 bytes to almost a megabyte. For each response, at the
// start of the system call that sends it, the trace must show one of:
//
//   - a completed write that contained the marker, to a file opened with O_DSYNC or O_SYNC (or by pwritev2
//     with RWF_DSYNC or RWF_SYNC); or
//   - a completed write that contained the marker, followed by a successful fsync or fdatasync of the file,
//     or a syncfs, that started after it.
//
// Every component of the file's path that was created during the trace must also have been synced in its
// directory. The check assumes nothing about the location or format of the broker's log, only that it
// contains the records' bytes unchanged.
//
// A broker built with the tag nosync, whose syncs are no-ops, must fail the check; otherwise the check proves
// nothing.
//
// With --saturated, strace delays writes and all batches have 12 KiB, so that the broker finds its disk
// saturated and writes runs of them to their segments only.
//
// With --unread it checks the read path: fetch responses wait in real sockets while their segment is deleted
// and other records are written, and must arrive unchanged. The data directory is created under TMPDIR, which
// therefore selects the file system.
//
// Exit status: 0 for the expected result, 1 for an unexpected one, 2 if the check could not run.
package main
