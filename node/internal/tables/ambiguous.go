package tables

import "slices"

// checkAliases pauses a table that may put a field into the column of another, until an operator accepts that. The
// first record of a schema commits only its columns, so the pause precedes every row of that schema.
func (r *round) checkAliases() error {
	ambiguous, err := layoutOf(r.state.Metadata).AmbiguousFields()
	if err != nil || r.settings.Raw {
		return err
	}
	w := warningsOf(r.broker.Store.Catalog(), r.name)
	if w.Identity == identityOf(r.state) {
		ambiguous = without(ambiguous, w.AcceptedAmbiguous)
	}
	if len(ambiguous) == 0 {
		return nil
	}
	// Only a recorded warning can be accepted, and a commit without rows does not have the warnings checked again.
	if !slices.Equal(w.Ambiguous, ambiguous) {
		r.checkedWarnings = nil
		if err := r.checkSource(); err != nil {
			return err
		}
	}
	return pausef(aliasesAmbiguous, "it could put fields in the column of another, because Avro aliases are ambiguous "+
		"or were in a deleted version: %s", quoteColumns(ambiguous))
}
