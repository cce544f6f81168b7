// Package scrub schedules the passes in which a broker verifies its segments. Package store does the verification.
//
// A pass visits the partitions in the order of their IDs. The file "scrub" in the data
// directory has its position, so that it continues after a restart. All numbers are little-endian:
//
//	offset  size
//	     0     8  when the last complete pass ended, in Unix milliseconds, or 0
//	     8     1  1 if a pass is unfinished
//	     9     1  1 if that pass could not verify a segment
//	    10    20  its partition: the topic's ID, and the index
//	    30     8  the offset below which that partition is verified
//	    38     4  CRC32C of the bytes before
//
// The file is overwritten without a sync. If it is lost or corrupt, a new pass begins.
package scrub
