package adminapi

import (
	"crypto/sha256"
	"fmt"
)

// ApproveRisks returns the code of a preview that has risks, and whether the operation may proceed. A dry run always may.
// Any other run must pass that code as accepted, which shows that the operator has read this very preview.
func ApproveRisks(preview []byte, accepted string, dryRun bool) (code string, approved bool) {
	sum := sha256.Sum256(preview)
	code = fmt.Sprintf("%x", sum[:4])
	return code, dryRun || accepted == code
}
