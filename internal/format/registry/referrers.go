package registry

import (
	"errors"
	"fmt"
	"strings"

	"millrace/internal/base/human"
	"millrace/node/schemas"
)

// maxNamedReferrers keeps a refusal short, since a common type can have thousands of referrers.
const maxNamedReferrers = 5

// nameReferrers completes the refusal to delete a referenced schema with the referrers that the user may see. The
// message still begins in the words of the API, which tools compare. Other errors are returned as they are.
func nameReferrers(a Authorizer, m *schemas.Image, err error) error {
	refusal, ok := errors.AsType[*schemas.Error](err)
	if !ok || len(refusal.Referrers) == 0 {
		return err
	}
	var names []string
	hidden, more := 0, 0
	for _, v := range refusal.Referrers {
		switch {
		case !visible(a, m, v.Subject):
			hidden++
		case len(names) == maxNamedReferrers:
			more++
		case v.Deleted:
			names = append(names, fmt.Sprintf("the soft-deleted version %d of %s", v.Number, v.Subject))
		default:
			names = append(names, fmt.Sprintf("version %d of %s", v.Number, v.Subject))
		}
	}
	if more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	if hidden > 0 {
		names = append(names, human.Count(hidden, "version")+" that you may not describe")
	}
	referrers := strings.Join(names, ", ")
	e := refuse(refusal.Code, "%s It is referenced by %s.", refusal.Message, referrers)
	e.Referrers = referrers
	return e
}
