// Package machine is the production implementation of the host interface (node/host) for one data directory,
// using goroutines, files, TCP and TLS. Simulated packages leave the go statement, os, net, syscall and
// time.Now to it.
//
// It is a thin layer over the operating system that keeps these choices in one place:
//
//   - Direct and Durable files use O_DIRECT and O_DSYNC. On a file system that rejects O_DIRECT, a file goes
//     through the page cache and is fsynced before it is closed (disk_linux.go).
//   - SyncAll calls syncfs on each file system under the data directory that is known to honour it (volumes_linux.go).
//     On the others it syncs the files and directories that have changed (changes.go).
//   - Usage reports the fullest file system (volumes_unix.go).
//   - Operations on names verify that their directories are still those that were opened (directories.go). A directory
//     that has taken the place of one gets a note, which refuses the next start (change_note.go).
//   - Long-lived memory uses huge pages, and its budget follows the machine's memory and cgroup limits
//     (memory_linux.go).
//   - A task with a gathering waiter runs after the tasks that are already runnable (gather.go).
//   - Conn.Send chooses between copying and sendfile, and copies if the file system does not support
//     sendfile. send_linux.go has the measurements behind the choice.
//   - PeerTransport terminates TLS between nodes. Its users see plaintext and the name in the peer's
//     certificate (tls.go). It reloads its files (tls_peer.go), and may also carry plaintext (tls_optional.go).
//   - Options.ReadOnly puts an in-memory overlay over the data directory (readonly.go).
//
// macOS and Windows share the files named *_other.go, and have disk_macos.go and disk_windows.go for the rest:
//
//   - A Durable write is a write followed by a flush of the drive. There is no direct I/O, and no sendfile.
//   - There is no syncfs.
//   - Package internal/system/osfile lets Windows rename and remove open files.
//
// The files for macOS use only what Linux has too, so that `make portable` can run them there.
package machine
