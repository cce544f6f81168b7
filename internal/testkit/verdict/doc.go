// Package verdict judges a client program by what the brokers saw while faults were injected. It is the analysis behind
// `millrace chaos -- COMMAND` and millracetest.Chaos.
//
// [Analyze] is a pure function from a [History] to a [Report]. A history has the contents of the topics, including aborted
// records, and a summary of the program's requests. It holds keys and values only if they are compared or exported, and
// its recorder stops at [MaxRecords].
// The analysis needs memory in proportion to the history, and reports one [Finding] per check
// and cause, however many records are affected.
//
// A finding fails the run if it breaks what the user has declared ([Expectation]), or if the run proves nothing: the program
// crashed, did no work, or met no fault. Everything else is a warning. Causes are inferred, and name the settings of the client
// library that the brokers saw (settings.go). Advice must follow from the requests (advice.go), and blame.go finds the fault.
//
// A check that did not fail passes only with evidence, and is otherwise a [Skip] (evidence.go). Output is judged by its ids
// (delivery.go), by runs without faults (compare.go), or by the user's command (command.go).
//
// Package harness runs the program and records the history. Package render writes reports as text, JUnit XML and HTML.
package verdict
