package admin

import (
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
)

// RequireConsent refuses an operation that has risks, unless given is their code or this is a dry run. flag is the one
// that takes the code. The code is a digest of the risks, so that a script cannot accept a loss that nobody has seen;
// it is "" if there are none.
func RequireConsent(risks []string, flag, given string, dryRun bool) (code string, _ error) {
	if len(risks) == 0 {
		return "", nil
	}
	text := strings.Join(risks, "; ")
	code, approved := adminapi.ApproveRisks([]byte(text), given, dryRun)
	if approved {
		return code, nil
	}
	hint := fmt.Sprintf("nothing was changed; to go on nevertheless, add %s %s", flag, code)
	if given != "" {
		hint = "the given code is not that of these risks, so " + hint
	}
	return code, &Error{Kind: Rejected, Message: text, Hint: hint}
}
