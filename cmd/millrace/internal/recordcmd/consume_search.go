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
	"millrace/internal/client/filter"
	"millrace/internal/format/serde"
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
	f.StringVarP(&o.key, "key", "k", "", "print only records with this key, given as text, in --key-format, "+
		"or as the JSON that its schema decodes")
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
		q.ExactKey = true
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
		if q.Filter, err = filter.Compile(o.filter); err != nil {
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

// refuseUndecodable fails a search for a record that it could not decode, if the user has asked for decoding, or if the
// registry has failed. A search by key alone does not need the registry for other keys than those with a schema.
func (c *consumer) refuseUndecodable(r *kgo.Record, cause error) error {
	q := &c.o.search.query
	_, unavailable := errors.AsType[registryFailure](cause)
	if needed := unavailable && (q.Phrase != nil || q.Filter != nil); !needed && !c.o.decode.required {
		return nil
	}
	return &cli.Failure{
		Exit: cli.ExitFailed,
		Message: human.OneLine(fmt.Sprintf("offset %d of %s-%d cannot be decoded: %v",
			r.Offset, r.Topic, r.Partition, cause)),
		Hint: "--registry names the registry, and --decode=false searches the bytes",
	}
}

// warnOfUnjudged says how many records the search could not judge, however the command ends.
func (c *consumer) warnOfUnjudged() {
	if warning := c.printer.Warning(c.printer.Query, c.printer.Matched); warning != "" {
		cli.Printf(c.s.Err, "warning: %s\n", human.OneLine(warning))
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
	found, tally := c.printed.Load(), c.printer.Tally
	summary := fmt.Sprintf("%d found in %s", found, human.Count(int(c.read.Load()), "record"))
	if tally.Absent > 0 && found > 0 {
		summary += fmt.Sprintf(" (%d without a field of the filter)", tally.Absent)
	}
	if cutShort {
		return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted before the end: " + summary}
	}
	if found == 0 || tally.Absent > 0 || cli.IsTerminal(c.s.Err) {
		c.s.Note("%s", summary)
	}
	return nil
}
