package recordcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
)

// olderLines follows the lines that are written only because later ones make up for them, since those can fail.
type olderLines struct {
	mu sync.Mutex
	// numbers are those lines, in order.
	numbers []int
	// inForce has the keys whose last acknowledged line is such a line, with its number.
	inForce map[placedKey]int
}

// placedKey is a key in its partition, where alone its records replace each other.
type placedKey struct {
	partition int32
	key       string
}

func (o *olderLines) add(line int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.inForce == nil {
		o.inForce = map[placedKey]int{}
	}
	o.numbers = append(o.numbers, line)
}

// noteWritten takes the acknowledged records, in each partition's order.
func (o *olderLines) noteWritten(line int, r *kgo.Record) {
	if r.Key == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, older := slices.BinarySearch(o.numbers, line); older {
		o.inForce[placedKey{r.Partition, string(r.Key)}] = line
	} else if len(o.inForce) > 0 {
		delete(o.inForce, placedKey{r.Partition, string(r.Key)})
	}
}

// warn names the lines that have replaced newer values.
func (o *olderLines) warn(s *cli.Session, input *recordInput) {
	const listed = 100
	o.mu.Lock()
	defer o.mu.Unlock()
	lines := slices.Sorted(maps.Values(o.inForce))
	if len(lines) == 0 {
		return
	}
	var names []string
	for _, line := range lines[:min(len(lines), listed)] {
		names = append(names, input.position(line))
	}
	if len(lines) > listed {
		names = append(names, fmt.Sprintf("and %d more", len(lines)-listed))
	}
	cli.Printf(s.Err, "warning: older records have replaced the newer values of %s (%s), "+
		"since the later records of those keys were not acknowledged; write the rest of the input\n",
		human.Count(len(lines), "key"), strings.Join(names, ", "))
}
