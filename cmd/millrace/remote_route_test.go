package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/backend/objectstore/gcsmock"
)

// startWithGoogleMock starts a broker whose only source of tokens is a mock with the bucket logs. In the configs,
// {mock} stands for its URL.
func startWithGoogleMock(t *testing.T, configs ...string) (*ownBroker, *gcsmock.Server) {
	store := gcsmock.Start("logs")
	t.Cleanup(store.Close)
	variables, err := store.Environment(gcsmock.Federation, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"start", "--json", "--data", filepath.Join(t.TempDir(), "data"), "--listen=127.0.0.1:0", "--http=127.0.0.1:0"}
	for _, c := range configs {
		args = append(args, "--override="+strings.ReplaceAll(c, "{mock}", store.URL))
	}
	b := &ownBroker{process: startProcessWith(t, variables, nil, args...)}
	eventually(t, "the broker listens", func() bool { return json.Unmarshal([]byte(b.out.String()), b) == nil })
	return b, store
}

func TestRemoteTestWithOnlyARoute(t *testing.T) {
	t.Parallel()
	b, store := startWithGoogleMock(t, "replication.route.url=gs://logs/route?endpoint={mock}")
	for _, step := range []struct {
		change  func(*gcsmock.Settings)
		warning string
	}{
		{func(*gcsmock.Settings) {}, "soft deletion for 7 days"},
		{func(s *gcsmock.Settings) { s.SoftDeletion = 0 }, ""},
		{func(s *gcsmock.Settings) { s.Versioning = true }, "keeps deleted versions"},
		{func(s *gcsmock.Settings) { s.Denied = []string{"storage.buckets.get"} }, "lacks storage.buckets.get"},
	} {
		store.Configure(step.change)
		r := b.ask("remote test")
		if r.code != cli.ExitOK || strings.Count(r.out, "gs://logs/route") != 1 {
			t.Errorf("got %+v, want one row for the route", r)
		}
		if !strings.Contains(r.err, step.warning) || (r.err == "") != (step.warning == "") {
			t.Errorf("got the warning %q, want %q", r.err, step.warning)
		}
	}
	if left := store.Objects("logs"); len(left) > 0 {
		t.Errorf("got %d objects after the tests, want none", len(left))
	}
	b.ask("remote check").wantError(t, cli.ExitRefused, "remote.storage.url=")
	for _, permission := range []string{"storage.objects.create", "storage.objects.get", "storage.objects.list", "storage.objects.delete"} {
		store.Configure(func(s *gcsmock.Settings) { s.Denied = []string{permission} })
		b.ask("remote test").wantError(t, cli.ExitRefused, permission)
	}
}

func TestRemoteTestWithTwoStores(t *testing.T) {
	t.Parallel()
	b, _ := startWithGoogleMock(t, "remote.storage.url=gs://logs/tier?endpoint={mock}", "replication.route.url=gs://logs/route?endpoint={mock}")
	r := b.ask("remote test")
	r.wantOutput(t, "gs://logs/tier")
	r.wantOutput(t, "gs://logs/route")
	if r = b.ask("remote test --json"); strings.Count(r.out, `"broker"`) != 1 || !strings.Contains(r.out, `"routeTest"`) {
		t.Errorf("got %+v, want one broker with a routeTest", r)
	}
}

func TestRemoteClaimsAndHeartbeatsOnGoogleAreStandard(t *testing.T) {
	t.Parallel()
	b, store := startWithGoogleMock(t, "remote.storage.url=gs://logs?storage-class=ARCHIVE&endpoint={mock}")
	store.Configure(func(s *gcsmock.Settings) { s.WriteInterval = 0 })
	b.must(t, "backup")
	got := map[string]string{}
	for name, o := range store.Objects("logs") {
		area, _, _ := strings.Cut(name, "/")
		got[area] = o.Class
	}
	if got["claims"] != "STANDARD" || got["heartbeats"] != "STANDARD" || got["backups"] != "ARCHIVE" {
		t.Errorf("got the classes %v, want STANDARD for claims and heartbeats, and ARCHIVE for backups", got)
	}
}
