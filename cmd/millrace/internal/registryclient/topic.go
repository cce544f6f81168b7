package registryclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// topicReader finds schemas in a copy of the topic _schemas.
type topicReader struct {
	s     *cli.Session
	image *schemas.Image
	// next is the first offset that the image lacks.
	next int64
}

// Refresh applies the records up to the topic's present end. A cluster without the topic has no schemas.
func (t *topicReader) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	c, err := t.s.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, schemas.Topic)
	if err == nil {
		err = ends.Error()
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	} else if err != nil {
		return admin.TopicError{Topic: schemas.Topic, Err: err}
	}
	end := ends[schemas.Topic][0].Offset
	reader := logread.Reader{Client: c, Topic: schemas.Topic}
	o := logread.Options{SkipDeleted: true, Patience: logread.Patience, ReadAhead: true}
	err = reader.Read(ctx, []logread.Range{{From: t.next, To: end}}, o, func(records []*kgo.Record) error {
		for _, r := range records {
			t.image, t.next = t.image.Apply(r.Offset, schemas.Record{Key: r.Key, Value: r.Value}), r.Offset+1
		}
		return nil
	})
	if err != nil {
		return admin.ReadError(schemas.Topic, err)
	}
	t.next = max(t.next, end)
	return nil
}

// Version implements Versions.
func (t *topicReader) Version(_ context.Context, subject string, version int32) (Schema, error) {
	v, err := t.image.Version(t.image.Target(schemas.Canonical(subject)), version, version != schemas.Latest)
	if err != nil {
		return Schema{}, notFound(err)
	}
	s, err := stored(v.Schema)
	s.Subject, s.Version = v.Subject, v.Number
	return s, err
}

// Resolve implements Resolver.
func (t *topicReader) Resolve(_ context.Context, subject string, ref schemas.Ref) (Schema, error) {
	found := t.image.Resolve(t.image.Target(schemas.Canonical(subject)), ref)
	s, err := stored(found)
	s.MixedIndexes = found != nil && t.image.MixedIndexes(found)
	return s, err
}

// Ties implements Resolver.
func (t *topicReader) Ties(_ context.Context, subject string, s Schema) (bool, error) {
	found := t.image.Schema(schemas.ContextOf(s.Subject), s.ID)
	return found != nil && t.image.Ties(schemas.Canonical(subject), found), nil
}

// stored converts a schema, which may be nil. Its subject stands for its context.
func stored(s *schemas.Schema) (Schema, error) {
	if s == nil {
		return Schema{}, notFound(schemas.NoSchema())
	}
	return Schema{Subject: schemas.Qualify(s.Context, ""), ID: s.ID, GUID: s.GUID.String(),
		Type: schema.Type(s.Type), References: s.References, Text: s.Text}, nil
}

// notFound gives an error of the image the form that it has over HTTP.
func notFound(err error) error {
	e, ok := errors.AsType[*schemas.Error](err)
	if !ok {
		return fmt.Errorf("reading %s: %w", schemas.Topic, err)
	}
	return &Error{Status: http.StatusNotFound, Code: e.Code,
		failure: &cli.Failure{Exit: cli.ExitNotFound, Message: e.Message, Hint: listHint, Code: strconv.Itoa(int(e.Code))}}
}
