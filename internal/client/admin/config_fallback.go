package admin

import (
	"slices"
	"strconv"
)

// CoarserUnits are the broker configs that apply while the one in milliseconds is unset, in their order of precedence.
var CoarserUnits = []struct {
	Of, Name string
	Ms       int64
}{
	{"log.retention.ms", "log.retention.minutes", 60_000}, {"log.retention.ms", "log.retention.hours", 3_600_000},
	{"log.roll.ms", "log.roll.hours", 3_600_000}, {"log.roll.jitter.ms", "log.roll.jitter.hours", 3_600_000},
}

// InMilliseconds converts the value of one of CoarserUnits. It returns that of any other config unchanged.
func InMilliseconds(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 32)
	for _, unit := range CoarserUnits {
		if unit.Name == name && err == nil && n > 0 {
			return strconv.FormatInt(n*unit.Ms, 10)
		}
	}
	return value
}

// ConfigFallback is the value that applies while a config is unset, in that config's unit, and where it comes from.
type ConfigFallback struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// withFallbackNames adds the configs that some may fall back to. No names, which stands for all, stay so.
func withFallbackNames(names []string) []string {
	all := slices.Clone(names)
	for _, unit := range CoarserUnits {
		if slices.Contains(names, unit.Of) && !slices.Contains(names, unit.Name) {
			all = append(all, unit.Name)
		}
	}
	return all
}

// addFallbacks sets the Fallback of a broker's configs.
func addFallbacks(configs []Config) {
	find := func(name string) int {
		return slices.IndexFunc(configs, func(c Config) bool { return c.Name == name })
	}
	for _, unit := range slices.Backward(CoarserUnits) {
		of, coarser := find(unit.Of), find(unit.Name)
		if of >= 0 && coarser >= 0 && configs[coarser].Value != nil {
			configs[of].Fallback = &ConfigFallback{unit.Name, InMilliseconds(unit.Name, *configs[coarser].Value)}
		}
	}
}
