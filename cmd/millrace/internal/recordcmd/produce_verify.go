package recordcmd

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// sourceView is what a line of --format json says about a key or value as the source's readers saw it.
type sourceView struct {
	id      int32
	decoded []byte
	message string
	guessed bool
	// format is set if it has decoded the bytes, and no schema.
	format serde.Format
}

// schemaCheck refuses bytes that the destination's readers would not decode as the source's did. An id has a meaning
// only in its own registry and context.
type schemaCheck struct {
	ctx     context.Context
	topic   string
	decoder decoder
}

func newSchemaCheck(ctx context.Context, s *cli.Session, topic string) *schemaCheck {
	return &schemaCheck{ctx: ctx, topic: topic, decoder: decoder{s: s, misses: map[string]int{}}}
}

// verify checks the part of a record that is copied as it is. c is nil if nothing is to be checked.
func (c *schemaCheck) verify(r *kgo.Record, part serde.Part, source sourceView) error {
	frame, framed := part.Frame(r)
	named := source.decoded != nil || source.id != 0
	if c == nil || !framed || !named || source.format != "" {
		return nil
	}
	// A number in a key can begin like an id. Such bytes need no schema here, but must not get another meaning.
	mayBeBinary := source.decoded == nil || (source.guessed && part == serde.Key)
	if !mayBeBinary {
		c.decoder.beginPoll() // the schema may have been registered while the input arrives
	}
	found := c.decoder.find(c.ctx, schemaRef{part.Subject(c.topic), frame.Ref})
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
	case source.matches(here):
		return nil
	case source.matchesAvroJSON(here):
		if !hidesLogicalType(here) {
			return nil
		}
		problem = fmt.Sprintf("with which the destination reads %.200s, but %.200s does not show that logical type: "+
			"save the records without --avro-json, or %s", here.JSON, source.decoded, importFirst)
	default:
		problem = fmt.Sprintf("with which the destination reads %.200s instead of %.200s: %s",
			here.JSON, source.decoded, importFirst)
	}
	flag := map[serde.Part]string{serde.Key: "--key-schema", serde.Value: "--schema"}[part]
	return fmt.Errorf("the %s has schema %v, %s; %s encodes %sDecoded anew, and --%s writes the bytes as they are",
		part, frame.Ref, human.OneLine(problem), flag, part, allowMismatchFlag)
}

const allowMismatchFlag = "allow-schema-mismatch"

// matches reports whether the destination's view is the source's.
func (v sourceView) matches(here serde.Decoded) bool {
	return here.Message == v.message && serde.SameRoundedJSON(here.JSON, v.decoded)
}

// matchesAvroJSON is matches for a source's view in Avro's JSON encoding.
func (v sourceView) matchesAvroJSON(here serde.Decoded) bool {
	tagged, err := here.Schema.DecodeFrame(here.Frame, schema.Options{AvroJSON: true})
	return err == nil && v.matches(tagged)
}

// hidesLogicalType reports whether other meanings of the bytes would be equal in Avro's JSON encoding.
func hidesLogicalType(here serde.Decoded) bool {
	tagged, err := here.Schema.DecodeFrame(here.Frame, schema.Options{AvroJSON: true})
	return err != nil || serde.HidesLogicalType(tagged.JSON, here.JSON)
}
