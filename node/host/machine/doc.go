// Package machine is the production implementation of the host interface (node/host) for one data directory,
// using goroutines, files, TCP and TLS. Simulated packages leave the go statement, os, net, syscall and
// time.Now to it.
//
// It is a thin layer over the operating system that keeps these choices in one place:
//
//   - Direct and Durable files use O_DIRECT and O_DSYNC. On a file system that rejects O_DIRECT, a file goes
//     through the page cache and is fsynced before it is closed (disk_linux.go). On systems other than Linux,
//     a Durable write is a write followed by an fsync (disk_other.go).
//   - SyncAll calls syncfs on every file system under the data directory, and Usage reports the fullest one
//     (volumes_linux.go). syncfs reports write errors since Linux 5.8.
//   - Long-lived memory uses huge pages, and its budget follows the machine's memory and cgroup limits
//     (memory_linux.go).
//   - A task with a gathering waiter runs after the tasks that are already runnable (gather.go).
//   - Conn.Send chooses between copying and sendfile, and copies if the file system does not support
//     sendfile. send_linux.go has the measurements behind the choice.
//   - PeerTransport terminates TLS between nodes. Its users see plaintext and the name in the peer's
//     certificate (tls.go). It reloads its files (tls_peer.go), and may also carry plaintext (tls_optional.go).
//   - Options.ReadOnly puts an in-memory overlay over the data directory (readonly.go).
package machine
