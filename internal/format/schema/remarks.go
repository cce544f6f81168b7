package schema

// Remarks are what an encoder has noticed in a value, or the sum of that for a request or a file.
//
// With Options.AvroJSON, a decimal such as "12" may be bytes or digits. Only the other values of its request or file
// can tell, so the encoder leaves the verdict to its caller.
type Remarks struct {
	// ShowsAvro means that a value is in Avro's JSON encoding, and has a branch name that plain JSON would omit, or a
	// decimal with a control character. ShowsPlain means that a value is valid only as plain JSON.
	ShowsAvro, ShowsPlain bool
	// UnlessAvro refuses the value unless its input shows Avro's encoding, and IfAvro if it does.
	UnlessAvro, IfAvro error
	// Reordered names a Protobuf oneof or extension that Java and Python would write at another place of the payload.
	Reordered string
}

// Add adds other remarks. explain puts their place into a refusal, and is called only for the first of each kind.
func (sum *Remarks) Add(r *Remarks, explain func(error) error) {
	sum.ShowsAvro = sum.ShowsAvro || r.ShowsAvro
	sum.ShowsPlain = sum.ShowsPlain || r.ShowsPlain
	if sum.UnlessAvro == nil && r.UnlessAvro != nil {
		sum.UnlessAvro = explain(r.UnlessAvro)
	}
	if sum.IfAvro == nil && r.IfAvro != nil {
		sum.IfAvro = explain(r.IfAvro)
	}
	if sum.Reordered == "" {
		sum.Reordered = r.Reordered
	}
}

// Judge returns the refusal of a value whose remarks were added to the sum, or nil. A sum may judge itself. An input
// that has both notations shows neither for a value that may be in each.
func (sum *Remarks) Judge(r *Remarks) error {
	switch {
	case r.IfAvro != nil && sum.ShowsAvro:
		return r.IfAvro
	case !sum.ShowsAvro || sum.ShowsPlain:
		return r.UnlessAvro
	}
	return nil
}

// Awaits reports whether a later value may still prevent the refusal of one with these remarks.
func (sum *Remarks) Awaits(r *Remarks) bool {
	return r.UnlessAvro != nil && !sum.ShowsAvro && !sum.ShowsPlain
}
