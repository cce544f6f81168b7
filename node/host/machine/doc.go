// Package machine is the real world behind the door: goroutines, files, TCP, TLS. It implements node/host for one
// data directory. Only this package, cmd and chaos use the go statement, os, net, syscall and time.Now.
//
// What it adds to the operating system is little and lies here so that it is chosen in one place:
//
//   - Direct and Durable files are O_DIRECT and O_DSYNC; a file system that refuses O_DIRECT is used through its cache,
//     and such a file is synced before it is closed (disk_linux.go). Elsewhere than on Linux, Durable is a write followed by a sync (disk_other.go).
//   - SyncAll is syncfs of every file system that the data directory lies on, and Usage that of the fullest one
//     (volumes_linux.go). From Linux 5.8 on syncfs says that something could not be written.
//   - Memory that is held for long lies in large pages, and how much that may be follows the machine and its control groups
//     (memory_linux.go).
//   - A task with a gathering waiter runs behind those that are ready (gather.go).
//   - Conn.Send chooses between copying and sendfile, with what was measured beside it, and copies what a file system
//     does not let the kernel send (send_linux.go).
//   - PeerTransport ends TLS between nodes: what is above the door sees plain bytes and the name in the certificate (tls.go).
package machine
