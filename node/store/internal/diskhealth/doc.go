// Package diskhealth detects a stalled or slow disk and stale metadata, and gives up the node's leaderships and clients.
//
// The task disk-monitor judges samples of all disk operations. One task disk-probe for each volume writes and reads a
// test block, periodically and while disks are being compared. The peers exchange their measurements, in the notation
// of package store:
//
//	message 4, disk       version u8 (0) | flags u8: 1 stalled, 2 slow, 4 stale, 8 demoted, 16 withdrawn,
//	                      32 asks for measurements | latency z, ns | bytes written per second z | catalog index u | detail b
package diskhealth
