package startheap

import "runtime"

// ballast causes a collection while the heap is still empty, and moves the next one beyond what the start allocates.
// It is never written, so it takes no memory of the machine.
var ballast = make([]byte, 8<<20)

// Release frees the ballast, so that it affects no collection after the next.
func Release() {
	runtime.KeepAlive(ballast)
	ballast = nil
}
