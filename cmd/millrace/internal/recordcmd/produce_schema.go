package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// encoder is --schema or --key-schema, and converts JSON to the bytes that a serializer would write.
type encoder struct {
	part  serde.Part
	flags *pflag.FlagSet
	// source is the flag's value, or "" without the flag. next is the index of the argument that follows it.
	source string
	next   int

	options schema.Options
	id      int32
	parsed  schema.Schema
}

func (e *encoder) String() string { return e.source }

func (e *encoder) Type() string { return "schema" }

func (e *encoder) Set(text string) error {
	e.source, e.next = text, e.flags.NArg()
	if text == "" {
		return errors.New("the schema's name is empty")
	}
	return nil
}

// bare is the value of the flag without one.
func (e *encoder) bare() string { return e.part.Subject("TOPIC") }

// encoders are the flags of produce for records with a schema.
type encoders struct {
	key, value encoder
	avroJSON   bool
	// check is nil for a line that is only parsed.
	check         *schemaCheck
	allowMismatch bool
	session       *cli.Session
	keyOrderNote  *sync.Once
}

// warnOfKeyOrder says once that a key's bytes, and so its partition, are not those of other libraries (decision 123).
func (o *encoders) warnOfKeyOrder(cause string) {
	o.keyOrderNote.Do(func() {
		cli.Printf(o.session.Err, "warning: because of %s, Java and Python write other bytes for this key, which is "+
			"then another key to partitioning and compaction; to write their bytes, give keyBase64 with --format json\n",
			human.OneLine(cause))
	})
}

func (o *encoders) addFlags(s *cli.Session, c *cobra.Command) {
	f := c.Flags()
	o.session, o.keyOrderNote = s, new(sync.Once)
	o.key, o.value = encoder{part: serde.Key, flags: f}, encoder{part: serde.Value, flags: f}
	f.VarPF(&o.value, "schema", "", "encode the values, which are JSON, with this schema").NoOptDefVal = o.value.bare()
	f.VarPF(&o.key, "key-schema", "", "the same for the keys").NoOptDefVal = o.key.bare()
	f.StringVar(&o.value.options.Message, "message", "", "full `name` of the values' Protobuf message (default: the schema's first)")
	f.StringVar(&o.key.options.Message, "key-message", "", "the same `name` for the keys")
	f.BoolVar(&o.avroJSON, "avro-json", false, `read Avro's JSON encoding, in which a union is {"int":3}`)
	f.BoolVar(&o.allowMismatch, allowMismatchFlag, false,
		"write the bytes of JSON records even if their schema ids mean another schema here, or none")
	s.RegistryFlag(c)
}

// takeArguments accepts `--schema NAME` for `--schema=NAME`, which pflag does not for a flag with an optional value. It returns the
// other arguments.
func (o *encoders) takeArguments(args []string) []string {
	isName := func(i int) bool { return i < len(args) && strings.IndexAny(strings.TrimSpace(args[i])+"{", `{["`) > 0 }
	last, first := &o.key, &o.value
	if first.next > last.next {
		last, first = first, last
	}
	for _, e := range []*encoder{last, first} {
		// The first argument is the topic, unless another name follows.
		if e.source == e.bare() && isName(e.next) && (e.next > 0 || isName(1)) {
			e.source, args = args[e.next], slices.Delete(slices.Clone(args), e.next, e.next+1)
			if first.next == last.next {
				break
			}
		}
	}
	return args
}

// checkSchemas validates the flags that go with --schema and --key-schema.
func (o *produceOptions) checkSchemas() error {
	key, value := o.schemas.key.source != "", o.schemas.value.source != ""
	switch {
	case (key || value) && o.format != "text" && o.format != "json":
		return fmt.Errorf("--format %s cannot be combined with a schema, which encodes JSON", o.format)
	case key && !o.hasKey && o.delimiter == "" && o.format != "json":
		return errors.New("--key-schema needs keys: from --key, --key-delimiter or --format json")
	case !value && o.schemas.value.options.Message != "", !key && !value && o.schemas.avroJSON:
		return errors.New("--message and --avro-json need --schema")
	case !key && o.schemas.key.options.Message != "":
		return errors.New("--key-message needs --key-schema")
	}
	return nil
}

// load finds the schemas, and registers those that are files.
func (o *encoders) load(ctx context.Context, s *cli.Session, topic string) error {
	for _, e := range []*encoder{&o.key, &o.value} {
		e.options.AvroJSON = o.avroJSON
		if e.source == "" {
			continue
		}
		load := e.find
		if (registryclient.HasSchemaExtension(e.source) || strings.ContainsAny(e.source, `/\`)) && cli.Exists(e.source) {
			load = e.register
		}
		if err := load(ctx, s, e.part.Subject(topic)); err != nil {
			return err
		}
		if e.options.Message != "" && e.parsed.Type() != schema.Protobuf {
			return &cli.Failure{Exit: cli.ExitUsage, Message: fmt.Sprintf("only Protobuf has messages, and schema %d is %s", e.id, e.parsed.Type())}
		}
	}
	return nil
}

// register registers a file under the topic's subject, as serializers do.
func (e *encoder) register(ctx context.Context, s *cli.Session, subject string) error {
	file, err := registryclient.ReadFile(s, e.source, "")
	if err != nil {
		return err
	}
	r, err := registryclient.Connect(ctx, s)
	if err != nil {
		return err
	}
	defer r.Close()
	v, added, err := r.Register(ctx, subject, file, false)
	if err != nil {
		return err
	}
	if added {
		s.Note("registered version %d of subject %s: %s schema with id %d", v.Version, subject, v.Format(), v.ID)
	}
	return e.use(ctx, r, v)
}

// find looks up an id or a version. subject is the topic's own.
func (e *encoder) find(ctx context.Context, s *cli.Session, subject string) error {
	r, err := registryclient.Open(ctx, s)
	if err != nil {
		return err
	}
	defer r.Close()
	var v registryclient.Schema
	missing := &cli.Failure{Exit: cli.ExitNotFound, Hint: "see `millrace schema list`"}
	if id, notID := strconv.ParseUint(e.source, 10, 31); notID == nil {
		v, err = r.Resolve(ctx, subject, schemas.Ref{ID: int32(id)})
		missing.Message = fmt.Sprintf("no schema has the id %d", id)
	} else if e.source == e.bare() || e.source == "latest" {
		v, err = r.Version(ctx, subject, schemas.Latest)
		missing.Message = "subject " + subject + " has no schema"
		missing.Hint = "register one with `millrace schema register " + human.ShellArgument(subject, "SUBJECT") + " FILE`"
	} else {
		subject, version := registryclient.SplitVersion(e.source)
		v, err = r.Version(ctx, subject, version)
		missing.Message = fmt.Sprintf("%q is neither a schema file nor a registered SUBJECT[:VERSION]", e.source)
	}
	if registryclient.NotFound(err) {
		return missing
	} else if err != nil {
		return err
	}
	return e.use(ctx, r, v)
}

func (e *encoder) use(ctx context.Context, r registryclient.Versions, v registryclient.Schema) (err error) {
	e.id = v.ID
	if e.parsed, err = registryclient.Parse(ctx, r, v); err != nil {
		return fmt.Errorf("schema %d: %w", v.ID, err)
	}
	return nil
}

// explain words an error of the encoding, which may be nil.
func (e *encoder) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the %s does not match schema %d: %s", e.part, e.id, human.OneLine(err.Error()))
}
