package browse

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
)

// Matcher tests records against the Key, Phrase and Filter of a query. It is not safe for concurrent use.
type Matcher struct {
	// Undecided counts the records for which the filter had no result, and Reason is its last error.
	Undecided int64
	Reason    error

	query *Query
	vars  variables
}

// NewMatcher returns a Matcher that works until ctx ends.
func NewMatcher(ctx context.Context, d *serde.Decoder, q *Query) *Matcher {
	return &Matcher{query: q, vars: variables{ctx: ctx, decoder: d, formats: q.Formats}}
}

// Matches reports whether a record meets all conditions. After an error that is unknown.
func (m *Matcher) Matches(r *kgo.Record) (bool, error) {
	q := m.query
	if q.Key != nil && !q.hasKey(r) {
		return false, nil
	}
	if q.Phrase != nil && !q.Phrase.test(&m.vars, r) {
		return false, m.vars.ctx.Err() // a schema's lookup may have been interrupted
	}
	if q.Filter == nil {
		return true, nil
	}
	matched, err := q.Filter.test(&m.vars, r)
	switch {
	case errors.Is(err, errTooCostly):
		return false, &admin.Error{Kind: admin.Invalid, Hint: "use fewer nested loops and regular expressions",
			Message: fmt.Sprintf("the filter exceeds its cost limit at offset %d of partition %d",
				r.Offset, r.Partition)}
	case m.vars.ctx.Err() != nil:
		return false, m.vars.ctx.Err()
	case err != nil:
		m.Undecided, m.Reason = m.Undecided+1, err
	}
	return matched, nil
}

func (q *Query) hasKey(r *kgo.Record) bool {
	if r.Key != nil && bytes.Equal(r.Key, q.Key) {
		return true
	}
	if q.Formats.Key != Format(serde.UUID) || r.Key == nil {
		return false
	}
	decoded, err := serde.UUID.Decode(r, serde.Key)
	return err == nil && bytes.Equal(decoded.Text(), q.Key)
}

// ParseKey converts the key that a user looks for to a Query's Key.
func ParseKey(text string, as Format) ([]byte, error) {
	if format := serde.Format(as); format.Known() {
		return format.Encode(strings.TrimSpace(text))
	}
	return []byte(text), nil
}

// ParseHex parses hex digits, which may have spaces and the prefix 0x. The result is not nil.
func ParseHex(text string) ([]byte, error) {
	data, err := hex.AppendDecode([]byte{}, []byte(strings.TrimPrefix(strings.Join(strings.Fields(text), ""), "0x")))
	if err != nil {
		return nil, errors.New("enter pairs of hex digits, such as `00 ff 1a`")
	}
	return data, nil
}
