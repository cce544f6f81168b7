package config

import (
	"strings"
	"time"
)

// Forever is the longest duration that a config stands for. Kafka has no value for "never" in most configs, so operators write the
// largest number of the type, which time.Duration cannot hold. A century leaves room to add it to a time, or to double it.
const Forever = 100 * 365 * 24 * time.Hour

// Duration converts a number of units. The result saturates at Forever, in both directions.
func Duration(n int64, unit time.Duration) time.Duration {
	most := int64(Forever / unit)
	return time.Duration(min(max(n, -most), most)) * unit
}

// Duration is a broker config whose name ends in its unit: ms, seconds, minutes or hours. It saturates at Forever.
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
