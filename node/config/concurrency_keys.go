package config

// The broker configs whose defaults follow from the machine.
const (
	Lanes             = "millrace.lanes"
	SegmentWriters    = "millrace.segment.writers"
	WALWritesInFlight = "millrace.wal.writes.in.flight"
	PeerConnections   = "millrace.replication.connections"
)

var concurrencyKeys = []Key{
	{Name: Lanes, Kind: Int, Removes: Never, Null: true, Fixed: true, check: between(1, 64),
		Doc: "Number of shards that this broker leads for each set of replicas. A shard uses at most one core. Default: half the cores, from 4 to 32. After an increase the balancer spreads existing partitions; a decrease removes no shards."},
	{Name: SegmentWriters, Kind: Int, Removes: Never, Null: true, Fixed: true, check: between(1, 64),
		Doc: "Maximum number of concurrent writes to segment files. Default: half the cores, from 4 to 32."},
	{Name: WALWritesInFlight, Kind: Int, Removes: Never, Null: true, Fixed: true, check: between(1, 8),
		Doc: "Maximum number of concurrent writes to the write-ahead log. Default: two, and up to half the cores, at most 8, while 256 KiB wait for the disk."},
	{Name: PeerConnections, Kind: Int, Removes: Never, Null: true, Fixed: true, check: between(1, 8),
		Doc: "Number of TCP connections over which this broker replicates to each other broker. Default: half the cores divided by the other brokers, from 1 to 8."},
}
