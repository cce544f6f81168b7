package simcmd

import (
	"fmt"

	"millrace/internal/system/textfile"
)

// maxPlanBytes limits a plan of either format, since parsing can take hundreds of times its size. Saved plans have some
// kilobytes.
const maxPlanBytes = 512 << 10

// readPlanFile returns the text of a rehearsal or of a plan of faults.
func readPlanFile(name string) ([]byte, error) {
	text, err := textfile.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if len(text) > maxPlanBytes {
		return nil, fmt.Errorf("%s is too large for a plan: the limit is %d KiB", name, maxPlanBytes>>10)
	}
	return text, nil
}
