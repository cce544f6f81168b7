// Package buckettest has an in-memory host.Bucket for tests that run in the simulator.
package buckettest
