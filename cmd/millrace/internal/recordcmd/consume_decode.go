package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// decodeOptions are the flags of consume for records with a schema or in a binary format.
type decodeOptions struct {
	// required means that the user has asked for decoding, so a value that cannot be decoded is an error.
	enabled, required      bool
	avroJSON, marksRecords bool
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
	o.required, o.marksRecords = o.enabled, format == "json"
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
	refreshed bool
	// These are set once their notes were shown.
	warned, notedGuess, notedViolation atomic.Bool
}

func (d *decoder) beginPoll() { d.poll, d.misses, d.refreshed = d.poll+1, map[string]int{}, false }

func (d *decoder) close() {
	if d.registry != nil {
		d.registry.Close()
	}
}

// registryFailure is the error of a lookup for which the registry could not be used.
type registryFailure struct{ error }

func (f registryFailure) Unwrap() error { return f.error }

// unknownSchema is the error of a lookup that the registry has answered with 404.
type unknownSchema struct{ error }

func (u unknownSchema) Unwrap() []error { return []error{u.error, serde.ErrUnknownSchema} }

// lookUp is the Lookup of a serde.Decoder, which makes one call at a time.
func (d *decoder) lookUp(ctx context.Context, subject string, ref schemas.Ref, _ bool) (serde.Schema, error) {
	if d.disabled {
		return serde.Schema{}, serde.ErrNoSchema
	}
	switch found := d.find(ctx, schemaRef{subject, ref}); {
	case found.err == nil:
		return found.schema, nil
	case found.err == errNotLookedUp, registryclient.NotFound(found.err):
		return serde.Schema{}, unknownSchema{found.err}
	case d.broken != nil:
		return serde.Schema{}, registryFailure{found.err}
	default:
		return serde.Schema{}, found.err
	}
}

// undecoded is a key or value that is printed as it is.
var undecoded = &serde.Decoded{}

// decode converts a key or value for the output. It runs concurrently, so the note that it may return is to be shown in
// the order of the records.
func (d *decoder) decode(
	ctx context.Context, reader *serde.Reader, r *kgo.Record, part serde.Part,
) (_ *serde.Decoded, note func(), _ error) {
	if format, chosen := d.formats[part]; chosen {
		decoded, err := format.Decode(r, part)
		if err != nil {
			return nil, nil, &cli.Failure{Exit: cli.ExitFailed,
				Hint:    fmt.Sprintf("without --%s-format, --format json prints the bytes", part),
				Message: human.OneLine(fmt.Sprintf("at offset %d of %s-%d, %v", r.Offset, r.Topic, r.Partition, err))}
		}
		return &decoded, nil, nil
	}
	if !d.enabled {
		return undecoded, nil, nil
	}
	switch read := reader.Read(ctx, r, part); {
	case read.Err == nil:
		note = both(d.noteOfGuess(r, part, &read.Schema), d.noteOfViolation(r, part, &read.Decoded))
		return &read.Decoded, note, nil
	case read.Err == serde.ErrNoSchema:
		return undecoded, nil, nil
	case ctx.Err() != nil:
		return nil, nil, ctx.Err()
	default:
		return d.undecodable(r, part, read)
	}
}

// undecodable never fails for a key, since a number such as a big-endian int64 looks like a schema id.
func (d *decoder) undecodable(r *kgo.Record, part serde.Part, read *serde.Reading) (*serde.Decoded, func(), error) {
	plain, frame := undecoded, read.Frame
	if read.Found == nil && !errors.Is(read.Err, serde.ErrUnknownSchema) {
		plain = new(serde.Undecoded(frame))
	}
	_, unavailable := errors.AsType[registryFailure](read.Err)
	// Any binary value may begin with the byte 1, like a GUID.
	likelyBinary := part == serde.Key || (frame.Ref.ByGUID && !frame.InHeader && read.Found == nil)
	if (likelyBinary && !unavailable) || (!d.required && d.warned.Load()) {
		return plain, nil, nil
	}
	f := &cli.Failure{Exit: cli.ExitFailed, Hint: "--decode=false prints the bytes as they are",
		Message: human.OneLine(fmt.Sprintf("the %s at offset %d of %s-%d cannot be decoded with schema %v: %v",
			part, r.Offset, r.Topic, r.Partition, frame.Ref, read.Err))}
	if cause, ok := errors.AsType[*cli.Failure](read.Err); ok {
		f.Exit = cause.Exit
		if unavailable {
			f.Hint = cause.Hint
		}
	}
	if d.required {
		return nil, nil, f
	}
	return plain, func() {
		if !d.warned.Swap(true) && cli.IsTerminal(d.s.Err) {
			d.s.Note("%s; such records are printed as they are", f.Message)
		}
	}, nil
}

// noteOfGuess reports the first guess. Only JSON output can mark each one.
func (d *decoder) noteOfGuess(r *kgo.Record, part serde.Part, s *serde.Schema) func() {
	if !s.Guessed || d.marksRecords || d.notedGuess.Load() {
		return nil
	}
	id := s.ID
	return func() {
		if !d.notedGuess.Swap(true) {
			d.s.Note("schema %d is a guess for the %s at offset %d of %s-%d, since no subject ties it to the topic; "+
				"--decode=false prints the bytes", id, part, r.Offset, r.Topic, r.Partition)
		}
	}
}

// noteOfViolation reports the first record that breaks its JSON Schema. Only JSON output can mark each one.
func (d *decoder) noteOfViolation(r *kgo.Record, part serde.Part, decoded *serde.Decoded) func() {
	if d.marksRecords || d.notedViolation.Load() {
		return nil
	}
	id, violation := decoded.Schema.ID, decoded.Violation()
	if violation == "" {
		return nil
	}
	return func() {
		if !d.notedViolation.Swap(true) {
			d.s.Note("warning: the %s at offset %d of %s-%d breaks schema %d: %s; --format json marks each such record",
				part, r.Offset, r.Topic, r.Partition, id, human.OneLine(violation))
		}
	}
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
	if v.Subject != "" {
		found.schema.Context = schemas.ContextOf(v.Subject)
	}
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
