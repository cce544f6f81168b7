package testcluster

import (
	"maps"

	"millrace/node"
)

// QuickProperties returns broker configs that spare tests waits, overridden by the given ones.
func QuickProperties(overrides map[string]string) map[string]string {
	properties := map[string]string{
		"group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions":     "1",
	}
	maps.Copy(properties, overrides)
	return properties
}

// SmallFiles sets the sizes on disk for a broker in a test.
func SmallFiles(c *node.Config) {
	c.WALFileBytes, c.WALFirstBytes, c.WALMaxBytes = 4<<20, 256<<10, 64<<20
	c.ReserveHigh, c.ReserveLow = 64<<20, 32<<20 // the disks of build machines are often nearly full
}
