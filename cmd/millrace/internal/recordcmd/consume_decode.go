package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// decodeOptions are the flags of consume for records with a schema or in a binary format.
type decodeOptions struct {
	// required means that the user has asked for decoding, so a value that cannot be decoded is an error.
	enabled, required      bool
	avroJSON, marksGuesses bool
	// disabled means that the user has turned decoding off, also for a search.
	disabled bool
	// formats has the parts for which the user has chosen one.
	formats map[serde.Part]serde.Format
}

func (o *decodeOptions) addFlags(s *cli.Session, c *cobra.Command) {
	c.Flags().BoolVar(&o.enabled, "decode", false, "print keys and values that have a schema id as JSON, and fail if a value cannot be decoded; =false never decodes")
	c.Flags().BoolVar(&o.avroJSON, "avro-json", false, `decode to Avro's JSON encoding, in which a union is {"int":3}`)
	c.Flags().String("key-format", "", "decode keys in this `format`, and fail if one is not in it: "+strings.Join(serde.FormatNames(), ", "))
	c.Flags().String("value-format", "", "decode values in this `format`; see --key-format")
	s.RegistryFlag(c)
}

// resolveFormats refuses a format that would have no effect on the output, or on a search that reads the part.
func (o *decodeOptions) resolveFormats(c *cobra.Command, output string, searched func(serde.Part) bool) error {
	o.formats = map[serde.Part]serde.Format{}
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		flag := c.Flags().Lookup(string(part) + "-format")
		if !flag.Changed {
			continue
		}
		format, err := serde.ParseFormat(flag.Value.String())
		switch {
		case err != nil:
			return fmt.Errorf("--%s: %w", flag.Name, err)
		case o.disabled:
			return fmt.Errorf("--%s cannot be combined with --decode=false", flag.Name)
		case !showsDecoded(output, part) && !searched(part):
			return fmt.Errorf("--%s has no effect with --format %s: use --format json or --format '%%k %%v'", flag.Name, output)
		}
		o.formats[part] = format
	}
	return nil
}

// resolve applies the default, which leaves the bytes that a script receives as they are.
func (o *decodeOptions) resolve(s *cli.Session, c *cobra.Command, format string, searched func(serde.Part) bool) error {
	o.disabled = c.Flags().Changed("decode") && !o.enabled
	if !c.Flags().Changed("decode") {
		o.enabled = o.avroJSON || c.Flags().Changed("registry")
	}
	o.required, o.marksGuesses = o.enabled, format == "json"
	switch exact := format == "raw" || format == "hex" || format == "base64"; {
	case exact && o.required:
		return fmt.Errorf("--format %s prints the exact bytes, and cannot decode them", format)
	case !exact && !c.Flags().Changed("decode"):
		o.enabled = o.required || format == "json" || cli.IsTerminal(s.Out)
	}
	return o.resolveFormats(c, format, searched)
}

// schemaRef is how a record names its schema: by an id or by a GUID. The subject selects the context.
type schemaRef struct {
	subject string
	schemas.Ref
}

// foundSchema is the result of looking up a schemaRef.
type foundSchema struct {
	schema serde.Schema
	err    error
	// poll is the one in which it was looked up.
	poll int
}

const (
	// maxFoundSchemas bounds the decoder's memory.
	maxFoundSchemas = 4096
	// maxMissesPerPoll bounds the look-ups for binary data that only looks as if it had a schema id.
	maxMissesPerPoll = 20
)

// errNotLookedUp is the result of a look-up beyond maxMissesPerPoll.
var errNotLookedUp = schemas.NoSchema()

// decoder converts keys and values to JSON. It contacts no registry until a record names a schema.
type decoder struct {
	decodeOptions
	s        *cli.Session
	registry registryclient.Resolver
	// broken is why the registry cannot be used.
	broken error
	found  map[schemaRef]foundSchema
	// poll counts the polls, and misses each subject's unknown schemas in the present one.
	poll   int
	misses map[string]int
	// refreshed means that registry has all schemas of the present poll: they were registered before its records were written.
	refreshed          bool
	warned, notedGuess bool
}

func (d *decoder) beginPoll() { d.poll, d.misses, d.refreshed = d.poll+1, map[string]int{}, false }

func (d *decoder) close() {
	if d.registry != nil {
		d.registry.Close()
	}
}

// decode converts a key or value. The result has no JSON for one that is to be printed as it is.
func (d *decoder) decode(ctx context.Context, r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	format, chosen := d.formats[part]
	if !chosen {
		return d.decodeWithSchema(ctx, r, part)
	}
	decoded, err := format.Decode(r, part)
	if err != nil {
		return decoded, &cli.Failure{Exit: cli.ExitFailed, Hint: fmt.Sprintf("without --%s-format, --format json prints the bytes", part),
			Message: human.OneLine(fmt.Sprintf("at offset %d of %s-%d, %v", r.Offset, r.Topic, r.Partition, err))}
	}
	return decoded, nil
}

// decodeWithSchema never fails for a key, since a number such as a big-endian int64 looks like a schema id.
func (d *decoder) decodeWithSchema(ctx context.Context, r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	frame, ok := part.Frame(r)
	if !ok || !d.enabled {
		return serde.Decoded{}, nil
	}
	ref := schemaRef{part.Subject(r.Topic), frame.Ref}
	found := d.find(ctx, ref)
	err := found.err
	if err == nil {
		var decoded serde.Decoded
		if decoded, err = found.schema.DecodeFrame(frame, schema.Options{AvroJSON: d.avroJSON}); err == nil {
			d.noteGuess(r, part, decoded)
			return decoded, nil
		}
	}
	if ctx.Err() != nil {
		return serde.Decoded{}, ctx.Err()
	}
	var plain serde.Decoded
	if found.err != nil && found.err != errNotLookedUp && !registryclient.NotFound(found.err) {
		plain = serde.Undecoded(frame)
	}
	// Any binary value may begin with the byte 1, like a GUID.
	likelyBinary := part == serde.Key || (ref.ByGUID && !frame.InHeader && found.err != nil)
	if (likelyBinary && d.broken == nil) || (!d.required && d.warned) {
		return plain, nil
	}
	f := &cli.Failure{Exit: cli.ExitFailed, Hint: "--decode=false prints the bytes as they are",
		Message: human.OneLine(fmt.Sprintf("the %s at offset %d of %s-%d cannot be decoded with schema %v: %v", part, r.Offset, r.Topic, r.Partition, ref, err))}
	if cause, ok := errors.AsType[*cli.Failure](err); ok {
		f.Exit = cause.Exit
		if d.broken != nil {
			f.Hint = cause.Hint
		}
	}
	if d.required {
		return serde.Decoded{}, f
	}
	d.warned = true
	if cli.IsTerminal(d.s.Err) {
		d.s.Note("%s; such records are printed as they are", f.Message)
	}
	return plain, nil
}

// noteGuess reports the first guess. Only JSON output can mark each one.
func (d *decoder) noteGuess(r *kgo.Record, part serde.Part, decoded serde.Decoded) {
	if !decoded.Schema.Guessed || d.notedGuess || d.marksGuesses {
		return
	}
	d.notedGuess = true
	d.s.Note("schema %d is a guess for the %s at offset %d of %s-%d, since no subject ties it to the topic; --decode=false prints the bytes",
		decoded.Schema.ID, part, r.Offset, r.Topic, r.Partition)
}

// find returns a schema. An unknown one is looked up again in a later poll, because a mirror may deliver it after its records.
func (d *decoder) find(ctx context.Context, ref schemaRef) foundSchema {
	found, ok := d.found[ref]
	switch {
	case ok && (found.err == nil || found.poll == d.poll || !registryclient.NotFound(found.err)):
		return found
	case d.broken != nil:
		return foundSchema{err: d.broken}
	case d.misses[ref.subject] >= maxMissesPerPoll && !d.required:
		return foundSchema{err: errNotLookedUp}
	}
	v, err := d.fetch(ctx, ref)
	found = foundSchema{schema: serde.Schema{ID: v.ID, MixedIndexes: v.MixedIndexes}, err: err, poll: d.poll}
	switch {
	case err == nil:
		found.schema.Schema, found.err = registryclient.Parse(ctx, d.registry, v)
		tied, _ := d.registry.Ties(ctx, ref.subject, v) // a tie that cannot be confirmed is a guess
		found.schema.Guessed = !tied
	case registryclient.NotFound(err):
		d.misses[ref.subject]++
	case registryclient.Status(err) != http.StatusForbidden: // other schemas may be allowed
		d.broken = err
	}
	if d.found == nil || len(d.found) >= maxFoundSchemas {
		d.found = map[schemaRef]foundSchema{}
	}
	d.found[ref] = found
	return found
}

func (d *decoder) fetch(ctx context.Context, ref schemaRef) (v registryclient.Schema, err error) {
	if d.registry == nil {
		d.registry, err = registryclient.Open(ctx, d.s)
	} else if !d.refreshed {
		err = d.registry.Refresh(ctx)
	}
	d.refreshed = true
	if err != nil {
		return v, err
	}
	return d.registry.Resolve(ctx, ref.subject, ref.Ref)
}
