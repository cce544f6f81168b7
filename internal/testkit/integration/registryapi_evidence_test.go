package integration_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/format/registry"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// unloadedStore has an empty image for some calls of Latest, and then that of the fixture.
type unloadedStore struct {
	*fixture
	calls int
	cause error
}

func (s *unloadedStore) Local() *schemas.Image {
	if s.calls > 0 {
		return &schemas.Image{}
	}
	return s.image
}

func (s *unloadedStore) Latest(time.Duration) (*schemas.Image, error) {
	if s.calls == 0 {
		return s.image, nil
	}
	s.calls--
	return &schemas.Image{}, fmt.Errorf("%w: %w", schemas.ErrNotLoaded, s.cause)
}

func TestAnUnloadedRegistryDeniesNothing(t *testing.T) {
	f := newFixture()
	f.down = fmt.Errorf("%w: no leader", schemas.ErrNotLoaded)
	for _, request := range []string{
		"GET /schemas/ids/1", "GET /schemas/ids/1/subjects", "GET /schemas/ids/1/versions", "GET /schemas",
		"GET /schemas/guids/00000000-0000-0000-0000-000000000001", "GET /subjects", "GET /contexts",
		"GET /subjects/a/versions", "GET /subjects/a/versions/latest", "GET /subjects/a/versions/1/referencedby",
		"POST /subjects/a {$int}", "POST /compatibility/subjects/a/versions/latest {$int}",
		"GET /config", "GET /config/a", "GET /mode", "GET /mode/a", "GET /millrace/schemas/check",
	} {
		if got := f.run(t, request+" => 503 has not loaded").Header().Get("Retry-After"); got != "1" {
			t.Errorf("%s: got Retry-After %q, want 1", request, got)
		}
	}
}

func TestAStaleRegistryShowsOnlyWhatExists(t *testing.T) {
	f := newFixture()
	f.run(t, `
		POST /subjects/a/versions {$int} => 200
		POST /subjects/:.eu:b/versions {$int} => 200
		GET /subjects/b/versions/1 => 200`)
	f.down = errors.New("no leader")
	f.run(t, `
		GET /schemas/ids/1 => 200
		GET /subjects/a/versions/latest => 200
		POST /subjects/a {$int} => 200
		GET /config => 200
		GET /schemas/ids/2 => 503 no leader
		GET /subjects/a/versions/2 => 503 no leader
		GET /subjects/b/versions => 503 no leader
		GET /subjects/b/versions/1 => 503 no leader
		GET /subjects?subjectPrefix=c => 503 no leader
		GET /subjects/a/versions/1/referencedby => 503 no leader
		POST /subjects/a {$long} => 503 no leader
		POST /compatibility/subjects/b/versions/latest {$int} => 503 no leader
		GET /config/a => 503 no leader
		GET /schemas/ids/1?fetchMaxId=true => 503 no leader
		GET /millrace/schemas/check => 503 no leader`)
}

func TestAReadWaitsForTheLoad(t *testing.T) {
	f := newFixture()
	f.run(t, `POST /subjects/a/versions {$int} => 200`)
	for cause, want := range map[error]bool{schemas.ErrLoading: true, schemas.ErrTimeout: false} {
		store := &unloadedStore{f, 5, cause}
		service := registry.OnStore(func() registry.Store { return store }, registry.Options{})
		got, err := service.Resolve(t.Context(), f, "", schemas.Ref{ID: 1})
		if (got.ID == 1) != want || errors.Is(err, serde.ErrUnconfirmed) == want {
			t.Errorf("%v: got %+v and %v, want the schema: %t", cause, got, err, want)
		}
	}
}

func TestAnUnloadedAliasIsNoNewSubject(t *testing.T) {
	f := newFixture()
	f.run(t, `
		POST /subjects/a/versions {$int} => 200
		PUT /config/other {"alias":"a"} => 200`)
	store := &unloadedStore{f, 1, schemas.ErrTimeout}
	service := registry.OnStore(func() registry.Store { return store }, registry.Options{})
	_, err := service.Register(t.Context(), f, "other", registry.Registration{Text: `"long"`})
	if got := f.image.Versions("other", true); len(got) > 0 || !errors.Is(err, serde.ErrUnconfirmed) {
		t.Errorf("got the versions %v under the alias and %v, want none and the status 503", got, err)
	}
	store.calls = 1
	if _, err := service.DeleteSubject(t.Context(), f, "other", false); !errors.Is(err, serde.ErrUnconfirmed) {
		t.Errorf("deleting: got %v, want the status 503", err)
	}
}

// A decoder stops asking the leader after some misses. Its later ones then prove no more than the last that it asked for.
func TestADecoderDeniesNoSchemaWithoutALeader(t *testing.T) {
	f := newFixture()
	service := registry.OnStore(func() registry.Store { return f }, registry.Options{})
	for down, want := range map[error]error{nil: serde.ErrUnknownSchema, errors.New("no leader"): serde.ErrUnconfirmed} {
		f.down = down
		decoder := service.Decoder(f)
		for id := range int32(20) {
			if _, err := decoder.Find(t.Context(), "t", serde.Value, schemas.Ref{ID: id}); !errors.Is(err, want) {
				t.Errorf("id %d: got %v, want %v", id, err, want)
			}
		}
	}
}
