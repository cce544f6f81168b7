package human

import (
	"fmt"
	"strconv"
	"strings"
)

// units are the size suffixes, in upper case.
var units = map[string]float64{"": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12, "KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30, "TIB": 1 << 40}

// ParseRate parses a positive number. If bytes is true it may have a size suffix, such as MB or MiB.
func ParseRate(text string, bytes bool) (float64, error) {
	digits := strings.TrimRight(text, "BKMGTIibkmgt")
	factor, known := units[strings.ToUpper(text[len(digits):])]
	value, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil || !known || !(value > 0) || value*factor > 1e18 || (!bytes && digits != text) {
		return 0, fmt.Errorf("%q is not a positive number%s", text, map[bool]string{true: ", such as 500KB or 10MB"}[bytes])
	}
	return value * factor, nil
}

// ByteRate formats bytes per second, with a larger unit if that is exact.
func ByteRate(v float64) string {
	for _, unit := range []string{"GiB", "GB", "MiB", "MB", "KiB", "KB"} {
		if n := v / units[strings.ToUpper(unit)]; n >= 1 && n*100 == float64(int64(n*100)) {
			return strconv.FormatFloat(n, 'f', -1, 64) + " " + unit + "/s"
		}
	}
	return strconv.FormatFloat(v, 'f', -1, 64) + " B/s"
}
