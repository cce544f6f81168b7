package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// searchOptions are the flags of consume that select records.
type searchOptions struct {
	key, keyHex, contains, filter, until string
	ordered                              bool
	// given has the names of the conditions that were set, since an empty key is one too.
	given map[string]bool

	query browse.Query
	// With --until, timestamps must be from notBefore and less than before.
	notBefore, before time.Time
}

func (o *searchOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVarP(&o.key, "key", "k", "", "print only records with this key, given as text or in --key-format; "+
		"for a key with a schema, use --filter")
	f.StringVar(&o.keyHex, "key-hex", "", "the same, with the key's bytes in `hex`")
	f.StringVar(&o.contains, "contains", "",
		"print only records with this `text` in the key, the value or a header, in any case")
	f.StringVar(&o.filter, "filter", "",
		"print only records for which this CEL `expression` is true, as in the console; "+
			"it has key, value, keyText, valueText, headers, partition, offset and timestamp")
	f.StringVar(&o.until, "until", "",
		"print only records with timestamps before this `time`, and none before --from; "+
			"implies --until-end, since timestamps can be out of order")
	f.BoolVar(&o.ordered, "assume-ordered", false, "stop at each partition's first record at or after --until, "+
		"which is faster but misses late records")
}

func (o *searchOptions) noteGiven(c *cobra.Command) {
	o.given = map[string]bool{}
	for _, name := range []string{"key", "key-hex", "contains", "filter", "until"} {
		if c.Flags().Changed(name) {
			o.given[name] = true
		}
	}
}

// reads reports whether a condition depends on the format of a part.
func (o *searchOptions) reads(part serde.Part) bool {
	return o.given["contains"] || o.given["filter"] || (part == serde.Key && o.given["key"])
}

// parseConditions fills the query. An empty phrase or filter is refused: it is more likely an unset variable of a
// script.
func (o *searchOptions) parseConditions(formats map[serde.Part]serde.Format) (err error) {
	q := &o.query
	q.Formats = browse.Formats{Key: browse.Format(formats[serde.Key]), Value: browse.Format(formats[serde.Value])}
	switch {
	case o.given["key"] && o.given["key-hex"]:
		return errors.New("--key and --key-hex are mutually exclusive")
	case o.given["contains"] && o.contains == "":
		return errors.New("--contains must not be empty")
	case o.given["filter"] && strings.TrimSpace(o.filter) == "":
		return errors.New("--filter must not be empty")
	}
	if o.given["key"] {
		if q.Key, err = browse.ParseKey(o.key, q.Formats.Key); err != nil {
			return fmt.Errorf("--key: %w", err)
		}
	}
	if o.given["key-hex"] {
		if q.Key, err = browse.ParseHex(o.keyHex); err != nil {
			return fmt.Errorf("--key-hex: %w", err)
		}
	}
	if o.given["contains"] {
		if q.Phrase, err = browse.ParsePhrase(o.contains); err != nil {
			return fmt.Errorf("--contains: %w", err)
		}
	}
	if o.given["filter"] {
		if q.Filter, err = browse.ParseFilter(o.filter); err != nil {
			return fmt.Errorf("--filter: %w; to find text, use --contains", err)
		}
	}
	return nil
}

// endsPartition reports whether --assume-ordered stops at a record. A marker's timestamp is the broker's, and does not
// count.
func (o *searchOptions) endsPartition(r *kgo.Record) bool {
	return o.ordered && !r.Attrs.IsControl() && !r.Timestamp.Before(o.before)
}

// inPeriod reports whether a timestamp is one that --from and --until select.
func (o *searchOptions) inPeriod(t time.Time) bool {
	return !o.given["until"] || (!t.Before(o.notBefore) && t.Before(o.before))
}

// search applies searchOptions to records.
type search struct {
	*searchOptions
	matcher *browse.Matcher
	// schemas asks decoder, which has the registry.
	schemas serde.Decoder
	decoder *decoder
	// undecoded is the first failure to find a value's schema, and unavailable that of the registry itself.
	undecoded, unavailable error
}

func newSearch(ctx context.Context, o *searchOptions, d *decoder) *search {
	s := &search{searchOptions: o, decoder: d}
	s.schemas.Lookup = s.lookUp
	s.matcher = browse.NewMatcher(ctx, &s.schemas, &o.query)
	return s
}

// beginPoll lets unknown schemas be looked up again.
func (s *search) beginPoll() { s.schemas.Reset() }

// lookUp finds a schema for the conditions, which see decoded records whatever the output's format.
func (s *search) lookUp(ctx context.Context, subject string, ref schemas.Ref, _ bool) (serde.Schema, error) {
	if s.decoder.disabled {
		return serde.Schema{}, serde.ErrNoSchema
	}
	found := s.decoder.find(ctx, schemaRef{subject, ref})
	// Numbers in keys look like schema ids, and binary values like GUIDs.
	likelyBinary := ref.ByGUID || strings.HasSuffix(subject, serde.Key.Subject(""))
	switch {
	case found.err == nil:
	case s.decoder.broken != nil:
		s.unavailable = s.decoder.broken
	case s.undecoded == nil && !likelyBinary:
		s.undecoded = fmt.Errorf("schema %v: %w", ref, found.err)
	}
	return found.schema, found.err
}

// matches fails if the registry does, since the search would then miss records.
func (s *search) matches(r *kgo.Record) (bool, error) {
	if !s.inPeriod(r.Timestamp) {
		return false, nil
	}
	matched, err := s.matcher.Matches(r)
	cause := s.unavailable
	if cause == nil && s.decoder.required {
		cause = s.undecoded
	}
	if err != nil || cause == nil {
		return matched, err
	}
	return false, &cli.Failure{
		Exit:    cli.ExitFailed,
		Message: fmt.Sprintf("offset %d of %s-%d cannot be decoded: %v", r.Offset, r.Topic, r.Partition, cause),
		Hint:    "--registry names the registry, and --decode=false searches the bytes",
	}
}

// reportSearch explains an empty result, and fails if --until-end was interrupted before its end.
func (c *consumer) reportSearch(ctx context.Context) error {
	cutShort := ctx.Err() != nil && c.o.untilEnd && !c.done()
	if !c.o.selects() {
		if cutShort {
			return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted before the end: the output is incomplete"}
		}
		return nil
	}
	found, m := c.printed.Load(), c.search.matcher
	summary := fmt.Sprintf("%d found in %s", found, human.Count(int(c.read.Load()), "record"))
	if c.search.undecoded != nil {
		cli.Printf(c.s.Err, "warning: some values were searched as bytes, without %v\n", c.search.undecoded)
	}
	// Records of other shapes are normal. The error only matters when it may be why nothing matches.
	if found == 0 && m.Undecided > 0 {
		cli.Printf(c.s.Err, "warning: the filter failed on %s: %.200s\n",
			human.Count(int(m.Undecided), "record"), m.Reason)
	}
	if cutShort {
		return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted before the end: " + summary}
	}
	if found == 0 || cli.IsTerminal(c.s.Err) {
		c.s.Note("%s", summary)
	}
	return nil
}
