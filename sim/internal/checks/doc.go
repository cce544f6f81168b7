// Package checks declares the invariants that a simulated run verifies. docs/internals/simulator-checks.md lists them
// under the same ids.
//
// A failure carries its [Check] from the place that detects it, so its message can have any wording. A check with
// several rules has a variable for each, such as D1 and D1Duplicate: they share the id, and differ in their
// explanation.
//
// An [Exemption] is a case that a check forgives or that plans avoid. The files exempt_*.go declare them, each with the
// statement of the manual that it rests on.
package checks
