package recordcmd

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// sourceView is what a line of --format json says about a key or value as the source's readers saw it.
type sourceView struct {
	id int32
	// decoded is the text of value, or nil.
	decoded []byte
	value   document.Value
	message string
	guessed bool
	// violates means that the source's reader has marked the part as breaking its JSON Schema.
	violates bool
	// format is set if it has decoded the bytes, and no schema.
	format serde.Format
}

// schemaCheck refuses bytes that the destination's readers would not decode as the source's did. An id has a meaning
// only in its own registry and context.
type schemaCheck struct {
	ctx   context.Context
	topic string
	// allowsMismatch leaves only the lookups.
	allowsMismatch bool
	// mu guards the decoder.
	mu      sync.Mutex
	decoder decoder
}

func newSchemaCheck(ctx context.Context, s *cli.Session, topic string, allowsMismatch bool) *schemaCheck {
	return &schemaCheck{ctx: ctx, topic: topic, allowsMismatch: allowsMismatch,
		decoder: decoder{s: s, misses: map[string]int{}}}
}

// find looks up a schema. With again, one that was missing may have been registered while the input arrives.
func (c *schemaCheck) find(part serde.Part, ref schemas.Ref, again bool) foundSchema {
	c.mu.Lock()
	defer c.mu.Unlock()
	if again {
		c.decoder.beginPoll()
	}
	return c.decoder.find(c.ctx, schemaRef{part.Subject(c.topic), ref})
}

// verify checks the part of a record that is copied as it is. c may be nil.
func (c *schemaCheck) verify(r *kgo.Record, part serde.Part, source *sourceView) error {
	if source.decoded == nil && source.id == 0 {
		return nil
	}
	frame, framed := part.Frame(r)
	if !framed || source.format != "" {
		return source.checkUnedited(r, part)
	}
	if c == nil || c.allowsMismatch {
		return nil
	}
	// A number in a key can begin like an id. Such bytes need no schema here, but must not get another meaning.
	mayBeBinary := source.decoded == nil || (source.guessed && part == serde.Key)
	found := c.find(part, frame.Ref, !mayBeBinary)
	var here serde.Decoded
	err := found.err
	if err == nil {
		here, err = found.schema.DecodeFrame(frame, schema.Options{})
	}
	const importFirst = "import the schemas first with `millrace schema import`"
	var problem string
	switch {
	case mayBeBinary && err != nil:
		return c.ctx.Err()
	case registryclient.NotFound(err):
		problem = "which the destination's registry lacks: " + importFirst
	case found.err != nil:
		problem = fmt.Sprintf("which cannot be looked up at the destination (%v): see --registry", err)
	case err != nil:
		problem = fmt.Sprintf("which does not decode it at the destination (%v): %s", err, importFirst)
	case source.decoded == nil && found.schema.Guessed:
		return nil
	case source.decoded == nil:
		problem = fmt.Sprintf("but no %sDecoded to compare with the destination's schema: "+
			"save the records with access to their registry", part)
	case source.matches(here, schema.Options{}):
		return source.checkViolation(&here, part)
	case source.matchesAvroJSON(here):
		if !hidesLogicalType(here) {
			return nil
		}
		problem = fmt.Sprintf("with which the destination reads %.200s, but %.200s does not show that logical type: "+
			"save the records without --avro-json, or %s", here.JSON, source.decoded, importFirst)
	default:
		problem = fmt.Sprintf("with which the destination reads %.200s instead of %.200s: "+
			"unless you have edited %sDecoded, %s",
			here.JSON, source.decoded, part, importFirst)
	}
	return fmt.Errorf("the %s has schema %v, %s; %s encodes %sDecoded anew, and --%s writes the bytes as they are",
		part, frame.Ref, human.OneLine(problem), schemaFlags[part], part, allowMismatchFlag)
}

const allowMismatchFlag = "allow-schema-mismatch"

var schemaFlags = map[serde.Part]string{serde.Key: "--key-schema", serde.Value: "--schema"}

// checkUnedited refuses a decoded form that differs from bytes without a schema, since only the bytes would be written.
func (v *sourceView) checkUnedited(r *kgo.Record, part serde.Part) error {
	if v.decoded == nil {
		return nil
	}
	unedited := v.format == "" && serde.SameJSON(part.Of(r), v.decoded)
	if v.format != "" {
		d, err := v.format.Decode(r, part)
		unedited = err == nil && d.Shows(v.decoded, schema.Options{})
	}
	if unedited {
		return nil
	}
	return fmt.Errorf("%sDecoded is %.200s, which is not what the bytes of the %[1]s mean: to change the %[1]s, "+
		"edit its bytes and remove %[1]sDecoded, or encode that with %[3]s", part, v.decoded, schemaFlags[part])
}

// checkViolation refuses a part that breaks the destination's JSON Schema, unless it has broken the source's too.
func (v *sourceView) checkViolation(here *serde.Decoded, part serde.Part) error {
	if v.violates {
		return nil
	}
	violation := here.Violation()
	if violation == "" {
		return nil
	}
	return fmt.Errorf("the %s does not match schema %v at the destination, and its line has no %[1]sSchemaViolation: "+
		"%[3]s; --%s writes the bytes as they are", part, here.Frame.Ref, human.OneLine(violation), allowMismatchFlag)
}

// matches reports whether the destination's view is the source's.
func (v *sourceView) matches(here serde.Decoded, o schema.Options) bool {
	return here.Message == v.message && here.Shows(v.decoded, o)
}

// matchesAvroJSON is matches for a source's view in Avro's JSON encoding.
func (v *sourceView) matchesAvroJSON(here serde.Decoded) bool {
	tagged, err := here.Schema.DecodeFrame(here.Frame, schema.Options{AvroJSON: true})
	return err == nil && v.matches(tagged, schema.Options{AvroJSON: true})
}

// hidesLogicalType reports whether other meanings of the bytes would be equal in Avro's JSON encoding.
func hidesLogicalType(here serde.Decoded) bool {
	tagged, err := here.Schema.DecodeFrame(here.Frame, schema.Options{AvroJSON: true})
	return err != nil || serde.HidesLogicalType(tagged.JSON, here.JSON)
}
