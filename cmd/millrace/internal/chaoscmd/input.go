//go:build unix

package chaoscmd

import (
	"bufio"
	"bytes"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/recordcmd"
	"millrace/internal/system/textfile"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

// The limits of an input file. A line fits into a batch of the default size.
const (
	maxInputRecords = 100_000
	maxInputBytes   = 32 << 20
	maxInputLine    = 900 << 10
)

// readInput reads the records of --input. If their keys repeat, it switches to a comparison with a calm run.
// Other ids must be unique, or a duplicate could hide a loss.
func readInput(name string, e *verdict.Expectation) ([]*kgo.Record, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("--input: %w", err)
	}
	defer file.Close()
	lines := bufio.NewScanner(textfile.NewReader(file))
	lines.Buffer(nil, maxInputLine)
	var records []*kgo.Record
	lineOf, size, n := map[string]int{}, 0, 1
	for ; lines.Scan(); n++ {
		if size += len(lines.Bytes()) + 1; size > maxInputBytes || len(records) == maxInputRecords {
			return nil, fmt.Errorf("%s has more than %d records or %d MiB", name, maxInputRecords, maxInputBytes>>20)
		}
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		r, err := recordcmd.ParseJSON(lines.Bytes())
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", name, n, err)
		}
		switch id := string(harness.ID(*e, r)); {
		case !e.ByID():
		case lineOf[id] > 0 && e.IDField() == "key":
			e.Compare = verdict.CompareRecords
		case id == "":
			return nil, fmt.Errorf("%s, line %d: the record has no %s to identify it; see --id and --compare", name, n, e.IDField())
		case lineOf[id] > 0:
			return nil, fmt.Errorf("%s, line %d: %s %.60q is also in line %d; ids must be unique, see --id and --compare", name, n, e.IDField(), id, lineOf[id])
		default:
			lineOf[id] = n
		}
		records = append(records, r)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s, line %d: %w", name, n, err)
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("%s has no records", name)
	}
	return records, nil
}
