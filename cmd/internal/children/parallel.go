package children

import (
	"flag"
	"runtime"
	"strconv"
)

// minParallel is enough to overlap the longest tests of a package, and their idle brokers do not load two cores.
const minParallel = 12

// RaiseParallel raises the default of go test's -parallel, which is the number of cores, for a package whose tests
// mostly wait for the timers of brokers. Call it in TestMain, before the flags are parsed.
func RaiseParallel() {
	if err := flag.Set("test.parallel", strconv.Itoa(max(minParallel, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err) // this is no test binary
	}
}
