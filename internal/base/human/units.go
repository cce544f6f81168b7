package human

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// withUnit matches a value that begins with a number and has a letter.
var withUnit = regexp.MustCompile(`^\d[\d.]* *[A-Za-z]`)

// timeUnits are the units of Kafka's time configs, by the last part of their names.
var timeUnits = map[string]time.Duration{"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour}

// ConfigTimeUnit returns the unit of a config that is a time, which ends its name.
func ConfigTimeUnit(name string) (unit time.Duration, isTime bool) {
	unit, isTime = timeUnits[name[strings.LastIndexByte(name, '.')+1:]]
	return unit, isTime
}

// ConfigValue converts a duration such as 7d, or a size such as 10GB, to the plain number that a config takes. Kafka's configs
// have their unit in their name. Other values are returned unchanged.
func ConfigValue(name, value string) (string, error) {
	text := strings.TrimSpace(value)
	suffix := name[strings.LastIndexByte(name, '.')+1:]
	unit, isTime := ConfigTimeUnit(name)
	hasUnit := withUnit.MatchString(text) || (isTime && isoDuration.MatchString(text))
	if _, err := strconv.ParseFloat(text, 64); err == nil || !hasUnit {
		return value, nil
	}
	if isTime {
		d, err := ParseDuration(strings.ReplaceAll(text, " ", ""))
		if err != nil {
			return "", fmt.Errorf("%s=%s: not a number, or a duration such as 500ms, 30s, 15m, 12h or 7d", name, value)
		}
		if d%unit != 0 {
			return "", fmt.Errorf("%s=%s: not a whole number of %s", name, value, suffix)
		}
		return strconv.FormatInt(int64(d/unit), 10), nil
	}
	if !isSize(name) {
		return value, nil
	}
	size, err := ParseSize(text)
	if isRate(name) {
		size, err = ParseRate(text, true)
	}
	if err != nil {
		return "", fmt.Errorf("%s=%s: not a number, or a positive size such as 500KB, 10GB or 1GiB", name, value)
	}
	return strconv.FormatInt(int64(math.Round(size)), 10), nil
}

// isSize reports whether a config counts bytes, or bytes per second.
func isSize(name string) bool {
	return strings.Contains(name, ".bytes") || strings.HasSuffix(name, ".throttled.rate") || strings.HasSuffix(name, ".buffer.size") ||
		strings.HasSuffix(name, ".receive.size")
}

// isRate reports whether a config that counts bytes does so per second.
func isRate(name string) bool {
	return strings.HasSuffix(name, ".rate") || strings.Contains(name, ".per.sec")
}
