package registryclient

import (
	"context"
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node/schemas"
)

// Resolver finds registered schemas.
type Resolver interface {
	Versions
	// Resolve returns the schema with an id or a GUID. The subject selects the context, and may be "".
	Resolve(ctx context.Context, subject string, ref schemas.Ref) (Schema, error)
	// Ties reports whether a subject ties a result of Resolve to the topic of the given subject.
	Ties(ctx context.Context, subject string, s Schema) (bool, error)
	// Refresh makes all schemas visible that have been registered so far.
	Refresh(ctx context.Context) error
	Close()
}

// Open returns a Resolver for the registry that the user has named. Without one it reads the topic _schemas or, for a user who may
// not, asks the brokers' registry.
func Open(ctx context.Context, s *cli.Session) (Resolver, error) {
	r, _, err := settings(s)
	if err != nil {
		return nil, err
	}
	if r.URL == "" {
		t := &topicReader{s: s, image: &schemas.Image{}}
		if err := t.Refresh(ctx); err == nil {
			return t, nil
		} else if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return nil, err
		}
	}
	c, err := Connect(ctx, s)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Refresh implements Resolver. A Client keeps no schemas.
func (c *Client) Refresh(context.Context) error { return nil }

// Close implements Resolver. A topicReader is connected only during Refresh.
func (t *topicReader) Close() {}

// NotFound reports whether err says that a subject, version or schema does not exist. A 404 without the registry's
// error code does not: a gateway responds so when it has no route.
func NotFound(err error) bool { return Status(err) == http.StatusNotFound && Code(err) != 0 }
