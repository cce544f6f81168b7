package wasmtest

import "golang.org/x/sys/unix"

// preferHugePages spares a guest most of its page faults. A kernel without huge pages refuses, which does no harm.
func preferHugePages(space []byte) { _ = unix.Madvise(space, unix.MADV_HUGEPAGE) }
