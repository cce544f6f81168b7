package tables

// uncheckedWarnings lists the warnings that an upsert table cannot give, so that their absence is not taken as proof
// that the table follows its database.
func (r *round) uncheckedWarnings() (list []string) {
	position := r.state.Position
	if !r.settings.Upsert || len(position.Offsets) == 0 {
		return nil
	}
	const all = "missing columns, new defaults and unrepeated rows: "
	switch {
	case len(position.Schemas) == 0:
		return []string{all + "the table has recognized no change events, as when they are unwrapped or lack a schema"}
	case r.settings.Plain:
		list = append(list, "missing columns and new defaults: with table.columns=latest, "+
			"events need no schema of their own (schemas.enable=false)")
	}
	if position.HasSeveralSources() {
		return append(list, "unrepeated rows: the events are of several source tables, or of a renamed database")
	}
	if _, _, found := position.SourceSnapshot(); !found {
		return append(list, "unrepeated rows: the table has not read both ends of the latest full snapshot, if any")
	}
	return append(list, "unrepeated rows after an incremental snapshot, or one of an empty table: neither marks its end")
}
