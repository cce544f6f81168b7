package simguest

import (
	"os"
	"runtime"
	"strconv"
)

// SeedVariable is the environment variable in which a guest finds its seed.
const SeedVariable = "MILLRACE_SEED"

// Seed returns the seed, and whether the program runs as a guest of `millrace sim test`.
func Seed() (uint64, bool) {
	if runtime.GOOS != "wasip1" {
		return 0, false
	}
	seed, err := strconv.ParseUint(os.Getenv(SeedVariable), 10, 64)
	return seed, err == nil
}
