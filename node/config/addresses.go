package config

import (
	"fmt"
	"strconv"
	"strings"
)

// AddressBounds parses max.connections.per.ip.overrides: "address:count,address:count".
func AddressBounds(list string) (map[string]int, error) {
	bounds := make(map[string]int)
	for entry := range strings.SplitSeq(list, ",") {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		i := strings.LastIndexByte(entry, ':')
		n, err := strconv.ParseUint(entry[i+1:], 10, 31)
		if i <= 0 || err != nil {
			return nil, fmt.Errorf("%q is not address:count", entry)
		}
		bounds[strings.TrimSuffix(strings.TrimPrefix(entry[:i], "["), "]")] = int(n)
	}
	return bounds, nil
}

func addressBounds(_ *Key, value string) (string, string) {
	if _, err := AddressBounds(value); err != nil {
		return value, err.Error()
	}
	return "", ""
}
