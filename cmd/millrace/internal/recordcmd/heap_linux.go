package recordcmd

import "syscall"

func preferHugePages(space []byte) {
	_ = syscall.Madvise(space, syscall.MADV_HUGEPAGE) // small pages are only slower
}
