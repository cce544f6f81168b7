// Command ci runs the checks that a change must pass. .ci/run starts it from the root of the repository.
//
//	.ci/run [SECTION...]          the gate
//	.ci/run explore [SECTION...]  fresh seeds, fuzzing, chaos, and everything of which the gate runs a sample
//
// The gate is repeatable: simulator seeds, property tests, planted bugs, slow packages and sections, clients and old releases are
// chosen by the base seed in .ci/seed. It runs the cheap sections first and stops at the first failure. After the static checks the simulator runs beside
// the other sections, at a low priority, and uses the time in which they wait for real processes. Explore draws a new base seed and goes on after failures.
//
// The environment may set SEED (the base seed), SEEDS (simulated runs, 600) and LIMIT (seeds per planted bug, 2000).
//
// A section's output goes to build/ci/SECTION.log and its counts to build/ci/SECTION.json. The last line is the sum,
// "N passed, N failed". The exit status is 0 only when every section passed.
package main
