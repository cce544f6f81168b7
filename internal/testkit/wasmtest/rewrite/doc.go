// Package rewrite prepares a WebAssembly module from Go's linker for the simulation of a test. It changes no result of
// the program, and does four things:
//
//   - It counts steps. Each call and each backward jump lowers the exported global [Steps], and a loop that finds it
//     negative calls a function that reports the place. A limit in real time would end the same seed at different
//     places.
//   - It simplifies control flow (function.go). Go compiles every jump as a round through one table of all the places
//     of its function, which costs wazero more time than the rest of the code, to compile and to run.
//   - It lets memory accesses share their bounds checks (accesses.go).
//   - It empties the functions of os/signal that wait by spinning, which would keep the virtual clock from advancing.
//
// A function that does not have the expected form stays as it is.
package rewrite
