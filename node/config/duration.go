package config

import (
	"strings"
	"time"
)

// Forever is the longest duration that a config can represent. Most Kafka configs have no value for "never",
// so operators use the type's maximum, which overflows time.Duration. A century can safely be added to a time
// or doubled.
const Forever = 100 * 365 * 24 * time.Hour

// Duration converts a number of units. The result saturates at Forever, in both directions.
func Duration(n int64, unit time.Duration) time.Duration {
	most := int64(Forever / unit)
	return time.Duration(min(max(n, -most), most)) * unit
}

// Duration returns a broker config whose name ends in its unit: ms, seconds, minutes or hours. It saturates
// at Forever.
func (l Layers) Duration(name string) time.Duration {
	switch name[strings.LastIndexByte(name, '.')+1:] {
	case "ms":
		return Duration(l.Int(name), time.Millisecond)
	case "seconds":
		return Duration(l.Int(name), time.Second)
	case "minutes":
		return Duration(l.Int(name), time.Minute)
	case "hours":
		return Duration(l.Int(name), time.Hour)
	}
	panic("config: " + name + " is not a duration")
}
