// Command upgrade takes clusters from the last release of each closed level to this one, and keeps data of those releases.
//
//	upgrade                  a cluster of three under load: node by node to the new binary, one back, up again, finished
//	upgrade --data DIR       data directories of the old releases, for this package's test
//	upgrade --from COMMIT    the same for one release
//
// Old releases are built from the repository's history. During the upgrade producers write without a pause. Afterwards each
// acknowledged record must be at its offset, once, and all committed offsets and configs must be as they were. The old binary
// must then refuse a data directory, with a reason, and leave it as it was; within the same level it must go on with it.
//
// testdata holds directories that old releases were killed on, and what was in them: one broker, and three. They were made
// by `go run ./cmd/dev/upgrade --from COMMIT --data cmd/dev/upgrade/testdata`. TestOldData opens them with this build. It is not to be made anew
// when a test fails: such data lies on users' disks.
// testdata/ledger is the example program of the first release, which TestOldProgram runs with today's packages.
//
// Exit status: 0 when all is as it was, 1 when not, 2 when it could not be tried.
package main
