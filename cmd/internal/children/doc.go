// Package children supervises the processes that tests start.
//
// A [Group] ends its processes and all their descendants when it is closed, and also when the test binary is killed or
// times out. Under the race detector it makes a data race end the process that has it, and reports the race even if
// the test expected that process to die, or never read its output.
package children
