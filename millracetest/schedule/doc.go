// Package schedule generates sequences of faults for property tests with pgregory.net/rapid, and runs them on a
// millracetest.Cluster. When a test fails, rapid shrinks the schedule to the fewest and mildest faults that still fail it.
//
//	rapid.Check(t, func(t *rapid.T) {
//		faults := schedule.Generator(schedule.Options{Brokers: 3}).Draw(t, "faults")
//		rapid.SyncTest(t, func(t *rapid.T) {
//			cluster := millracetest.NewCluster(t, 3)
//			... // start the program in goroutines
//			faults.Run(cluster)
//			... // let it finish, and check its results
//		})
//	})
//
// Faults follow each other, and the cluster recovers after each. Any part of a schedule is therefore a valid schedule, which is what
// lets it shrink. A fault that hits several brokers can take the quorum away.
//
// A schedule repeats the faults and their virtual times, but not the order in which goroutines run. Shrinking stops early at a
// failure that does not repeat, or whose message differs from run to run.
package schedule
