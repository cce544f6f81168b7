// Package buildflags has the compiler flags of a released binary. The gate, cmd/dev/dist and `make static` all use release.txt,
// so that they share one build cache.
//
// The flags turn off inlining in large libraries that run once for a request, and in the commands other than produce,
// consume and bench: see decision 0001.
package buildflags
