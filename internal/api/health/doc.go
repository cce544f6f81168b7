// Package health defines what can be wrong with a cluster, and what an operator does about it (decision 52).
//
// A [Kind] is the only definition of a problem's name, severity, usual cause and action. The feature that detects the condition
// turns it into a [Problem] with a subject. The command line, the console, /readyz, /stopz, the metric millrace_health_problems
// and docs/health.md show these records, and a test compares the alerting rules with them.
//
// # Adding a kind
//
// Define it in kinds_*.go, and return it from the feature's core.Feature.Problems or OwnProblems. Tests then fail until a test
// follows its action (see package healthtest), and until `make update` has added it to the manual.
package health
