package human

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// units are the size suffixes, in upper case.
var units = map[string]float64{"": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12, "KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30, "TIB": 1 << 40}

// ParseSize parses a positive number of bytes, which may have a unit such as MB or MiB, in any case.
func ParseSize(text string) (float64, error) {
	digits := strings.TrimRight(text, "BKMGTIibkmgt")
	size, ok := scale(digits, units[strings.ToUpper(text[len(digits):])])
	if !ok {
		return 0, fmt.Errorf("%.100q is not a positive number, such as 500KB or 10MB", text)
	}
	return size, nil
}

// scale multiplies a number by a factor, and reports whether the result is positive and fits an int64.
func scale(number string, factor float64) (float64, bool) {
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	value *= factor
	return value, err == nil && value > 0 && value <= 1e18
}

// bitUnit matches the end of a rate in bits. MBps and MBPS, which may mean bytes, do not match.
var bitUnit = regexp.MustCompile(`((?i:bits?(/s)?)|bps)$`)

// ParseRate parses a positive number per second, which may end in /s. If bytes is true the number is a size, as in
// 10MB/s, or counts bits, as in 1Gbit/s and 1Gbps; the result is in bytes either way.
func ParseRate(text string, bytes bool) (float64, error) {
	amount, perSecond := strings.CutSuffix(text, "/s")
	if !bytes {
		if rate, ok := scale(amount, 1); ok {
			return rate, nil
		}
		return 0, fmt.Errorf("%.100q is not a positive number", text)
	}
	if perSecond && strings.HasSuffix(amount, "b") {
		return 0, fmt.Errorf("%.100q could mean bits or bytes; write a unit such as Gbit/s or GB/s", text)
	}
	perByte := 1.0
	if unit := bitUnit.FindString(text); unit != "" {
		amount, perByte = strings.TrimSuffix(text, unit)+"B", 8
	}
	size, err := ParseSize(amount)
	if err != nil {
		return 0, fmt.Errorf("%.100q is not a positive number, such as 500KB, 10MB/s or 1Gbit/s", text)
	}
	return size / perByte, nil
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
