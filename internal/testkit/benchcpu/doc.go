// Package benchcpu measures the processor time of benchmarks. Only tests import it.
package benchcpu
