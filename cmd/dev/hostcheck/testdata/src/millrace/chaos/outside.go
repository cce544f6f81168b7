// Package chaos is under no rule.
package chaos

import "os"

func list(m map[string]int) {
	for k := range m {
		os.Remove(k)
	}
}
