// Command ci runs the checks that a change must pass. .ci/run starts it from the root of the repository.
//
//	.ci/run                       the gate
//	.ci/run SECTION...            only these sections; "quick" has the checks of pages, lists and imports
//	.ci/run --since REV           quick, and the tests and sections that the changes since REV concern
//	.ci/run release [SECTION...]  every section, including those that no gate runs
//	.ci/run explore [SECTION...]  fresh seeds, fuzzing, chaos, and everything of which the gate runs a sample
//	.ci/run --list ...            print the sections and commands of any of these, and run nothing
//	.ci/run times                 copy the recorded times to docs/internals/targets.md, and print each turn's sum
//
// # Selection
//
// The gate is repeatable. The base seed in .ci/seed selects simulator seeds and property tests. The rotation, a number
// derived from the hash of HEAD's tree, selects the slow sections, the planted bugs that the simulator searches for,
// and the clients, old releases and packages that sections sample. Rotations 1 to 20 are the twenty turns.
//
// A section of some turn that fails is remembered beside the build cache, with its rotation and seed (failures.go).
// Every gate on that machine then runs it with those until it passes, although the fix has changed the tree's turn.
//
// With --since, the files that differ between REV and the working tree select instead of the turn (since.go). Each section
// declares the files that concern it (concerns.go). A file that nothing claims, such as the Makefile, selects the whole gate.
//
// The environment may set ROTATION, SEED (the base seed), SEEDS (simulated runs, 600) and LIMIT (seeds per planted
// bug, 2000). Explore draws a new base seed.
//
// # Order
//
// The cheap sections run first. After the static checks the simulator runs beside the other sections, at a low priority,
// and uses the time in which they wait for real processes. Sections that judge rates or resource use run last, alone.
// Release and explore continue after a failure; the other modes stop.
//
// # Results
//
// A section's output, with the times of each command, goes to build/ci/SECTION.log, and its counts and times to
// build/ci/SECTION.json. Its CPU time includes every descendant process that its parent waited for.
//
// The runner prints the tests that skipped and the sections that it left out. The last line is the sum, "N passed,
// N failed". A section that this machine or this clone cannot run is "skipped", with the reason. The exit status is 0
// only when no section failed and some check passed.
package main
