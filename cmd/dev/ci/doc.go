// Command ci runs the project's checks. .ci/run starts it from the root of the repository.
//
//	.ci/run             the gate, which every change must pass
//	.ci/run release     the gate and every further check, without those that have passed on this commit
//	.ci/run explore     open-ended searches: fresh seeds, fuzzing and planted bugs
//	.ci/run SECTION...  only these sections; "quick" has the checks of pages, lists and imports
//	.ci/run --list ...  print the sections and commands of any of these, and run nothing
//
// # Lists
//
// A section is a named sequence of shell commands. It is in one of three fixed lists (sections.go); only quick, which
// is a part of the gate's sections, is in none.
//
// The gate and release are repeatable: the base seed in .ci/seed selects their simulator seeds, property tests and
// faults. Explore draws a new seed. The environment may set SEED, which replaces both, and for explore SEEDS (simulated
// runs, 600) and LIMIT (seeds per planted bug, 2000).
//
// # Order
//
// After the static checks the simulator runs beside the other sections, at a low priority, and uses the time in which
// they wait for real processes. Sections that judge rates or resource use run last, alone. Release and explore continue
// after a failure; the gate and named sections stop.
//
// # Results
//
// A section's output, with the times of each command, goes to build/ci/SECTION.log. Its CPU time includes every
// descendant process that its parent waited for. A section that passes on a commit without local changes leaves a
// record beside its log, by which release continues (records.go).
//
// The runner prints the tests that skipped. The last line is the sum, "N passed, N failed". A section that this machine
// or this clone cannot run is "skipped", with the reason. The exit status is 0 only when no section failed and some
// check passed.
package main
