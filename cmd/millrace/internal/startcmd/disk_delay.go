package startcmd

import (
	"os"
	"strings"
	"time"

	"millrace/internal/storage/diskwatch"
)

// diskDelayFlag lets `millrace chaos` slow or hang a broker's disk without privileges.
const diskDelayFlag = "disk-delay-file"

// diskDelayPoll is how often a delayed operation checks whether the delay has changed.
const diskDelayPoll = 20 * time.Millisecond

// diskDelay is the path of a file. While that holds a duration, each disk operation is delayed by it.
type diskDelay string

// Begin implements diskwatch.Observer.
func (d diskDelay) Begin(diskwatch.Operation) int {
	for began := time.Now(); ; {
		text, _ := os.ReadFile(string(d)) // without a valid file, the delay is 0
		delay, _ := time.ParseDuration(strings.TrimSpace(string(text)))
		left := delay - time.Since(began)
		if left <= 0 {
			break
		}
		time.Sleep(min(left, diskDelayPoll))
	}
	return 0
}

// End implements diskwatch.Observer.
func (diskDelay) End(int) {}
