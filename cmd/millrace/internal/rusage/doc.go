// Package rusage reports the CPU time and disk writes of this process.
package rusage
