package simcmd

import "syscall"

// adviseHugePages asks for transparent huge pages, which many distributions give only on request.
func adviseHugePages(mem []byte) {
	_ = syscall.Madvise(mem, syscall.MADV_HUGEPAGE) // small pages are only slower
}
