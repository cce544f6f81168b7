package wasmtest

import (
	"cmp"
	"time"
)

// Case is one run of one top-level test.
type Case struct {
	// Test is the name of the test.
	Test string
	// Run is the pattern of -test.run, as Narrow returns it. The default selects all of Test.
	Run  string
	Seed uint64
	// Env has further environment variables as NAME=VALUE, and Args further arguments of the test binary.
	Env, Args []string
	Limits    Limits
}

// Limits end a test that would not end. A zero field takes its value from DefaultLimits.
type Limits struct {
	// Time is the virtual time of a test.
	Time time.Duration
	// Steps is the work that a test may do while its clock stands still: about one for each round of a loop and two
	// for each call.
	Steps int64
	// Memory is the size of the guest's memory in bytes, at most MaxMemory. Its files may take as much again.
	Memory int64
}

// DefaultLimits let a loop that never blocks run for some seconds of real time.
var DefaultLimits = Limits{Time: time.Hour, Steps: 3_000_000_000, Memory: 2 << 30}

// MaxMemory is what WebAssembly can address.
const MaxMemory = 4 << 30

func (l Limits) orDefaults() Limits {
	return Limits{
		Time: cmp.Or(l.Time, DefaultLimits.Time), Steps: cmp.Or(l.Steps, DefaultLimits.Steps),
		Memory: cmp.Or(l.Memory, DefaultLimits.Memory),
	}
}

// Status is the outcome of a case.
type Status string

// The outcomes. Skipped also means that the pattern has selected no subtest.
const (
	Passed  Status = "passed"
	Failed  Status = "failed"
	Skipped Status = "skipped"
)

// Cause is the kind of a failure.
type Cause string

// The causes.
const (
	// TestFailure is a failure that the test reports itself.
	TestFailure Cause = "test"
	// Exit is a panic, a fatal error or a call of os.Exit.
	Exit        Cause = "exit"
	TimeLimit   Cause = "time-limit"
	StepLimit   Cause = "never-blocks"
	MemoryLimit Cause = "memory"
	// OutsideHost means that the test has passed although it has dialled a host that a guest cannot reach.
	OutsideHost Cause = "outside-host"
	// Difference means that a second run was not the same. Guest.Run does not report it.
	Difference Cause = "not-repeatable"
)

// Result is what a case did. It depends on nothing but the case and the guest's code and files.
type Result struct {
	Status Status
	// Cause is set for a failure, and Diagnosis, in lines, if the output does not explain it.
	Cause     Cause
	Diagnosis string
	// Notes are about dials that cannot work.
	Notes []string
	// Output is the standard output and error of go test -v.
	Output []byte
	// Virtual is the time that has passed in the guest.
	Virtual time.Duration
	// Hash covers the output, and the time and the number of steps at each wait of the guest.
	Hash string
	// Files are those that the guest has left in guestfs.Results, by name.
	Files map[string][]byte
}
