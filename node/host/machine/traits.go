package machine

import (
	"path/filepath"
	"sync"
	"sync/atomic"

	"millrace/node/host"
)

// traits is what a file system is known to do. The zero value relies on nothing but fsync.
type traits struct {
	// overwrites means that it writes in place. Others copy on write, or have no direct writes.
	overwrites bool
	// syncfs means that this call makes all its changes durable, and dsync that O_DSYNC does so for a write.
	syncfs, dsync bool
}

// directProbe is the name of the temporary file of probeDirect.
const directProbe = ".direct-probe"

// directSupport is the result of a volume's probeDirect.
type directSupport struct {
	once  sync.Once
	works atomic.Bool
}

// allowsDirect reports whether a file that has accepted O_DIRECT can keep it. Some file systems, such as mergerfs,
// then fail every write. Only a writer may run the probe, so readers use the page cache until one has.
func (v *volume) allowsDirect(path string, mode host.Mode) bool {
	if v.syncfs { // the well-known file systems refuse the flag, or report its alignment
		return true
	}
	if !mode.ReadOnly {
		v.direct.once.Do(func() { v.direct.works.Store(probeDirect(filepath.Dir(path))) })
	}
	return v.direct.works.Load()
}
