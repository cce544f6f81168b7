// Package buildflags has the build flags of a released binary. The Makefile, .ci/run and cmd/dev/dist all use
// release.txt with CGO_ENABLED=0, so that they share one build cache. With -trimpath, every clone shares it too.
//
// The flags omit debug information. They turn off inlining in libraries that run once for a request or that only
// another library links, in the console, and in the commands other than produce, consume and bench. The broker's own
// packages and the simulator keep it: see decision 0001.
package buildflags
