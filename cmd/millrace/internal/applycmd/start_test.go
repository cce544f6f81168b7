package applycmd

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/startapply"
	"millrace/internal/client/apply"
	"millrace/net/ports"
	"millrace/node/config"
)

func TestStartup(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	c := target{t: t, dir: t.TempDir()}
	var running *millrace.Broker
	restart := func(text, wantLog string) {
		t.Helper()
		if running != nil {
			running.Close()
		}
		startup, err := startapply.NewStartup(c.write("a.yaml", "owner: a\n"+text), guardedProperties())
		if err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		running = startBroker(t, millrace.Options{Dir: data, Properties: guardedProperties(), BeforeReady: func(ctx context.Context, b *millrace.Broker) {
			background := startup.Run(ctx, b.Node(), slog.New(slog.NewTextHandler(&log, nil)))
			background.Wait()
			background.Stop()
		}})
		c.address = running.Node().Listeners()[0].Listen
		if !strings.Contains(log.String(), wantLog) {
			t.Fatalf("got the log %q, want %q", log.String(), wantLog)
		}
	}
	const old = orderSchemas + "topics: {t: }\nacls: [{principal: 'User:former', allow: all, resource: cluster}]"
	restart(old, "changes=5")
	c.apply("a", "topics: {t: }", "--prune").want(ok, "- acl: former")
	restart(old, "differences=1")
	c.run("acl list").want(ok, "!former")
	restart("topics: {t: {configs: {retention.ms: 1h}}, new: }", "--allow-data-loss t")
	c.run("topic list").want(ok, "!new")
	restart("topics: {other: }", "topic t")
}

func TestAllBrokersApplyAtOnce(t *testing.T) {
	t.Parallel()
	c := target{t: t, dir: t.TempDir()}
	path := c.write("a.yaml", "owner: a\nbrokers: {3: {log.cleaner.threads: 2}}\ntopics: {t: {replicationFactor: 3}}"+orderSchemas)
	var peers []millrace.Peer
	for i, address := range ports.For(t, 3) {
		peers = append(peers, millrace.Peer{Node: int32(i + 1), Addr: address})
	}
	var starting sync.WaitGroup
	for i, peer := range peers {
		properties := map[string]string{"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS"}
		startup, err := startapply.NewStartup(path, properties)
		if err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		o := millrace.Options{Dir: t.TempDir(), NodeID: peer.Node, Peers: peers, Secret: []byte("a shared secret"), Properties: properties,
			BeforeReady: func(ctx context.Context, b *millrace.Broker) {
				startup.Run(ctx, b.Node(), slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))).Wait()
			}}
		starting.Go(func() {
			b, err := millrace.Start(t.Context(), o)
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { b.Close() })
			if log.Len() > 0 {
				t.Errorf("broker %d: got the log %q, want no warning", peer.Node, log.String())
			}
			if i == 0 {
				c.address = b.Addr()
			}
		})
	}
	starting.Wait()
	c.run("export --no-schemas").want(ok, "replicationFactor: 3", "log.cleaner.threads: 2")
}

func TestSecretsFollowTheStart(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	cluster := c.direct()
	const user = "users: {bob: {password: {file: password}}}\n"
	start := func(password, text string) *apply.Spec {
		c.write("password", password)
		spec := must(apply.Load([]string{c.write("a.yaml", "owner: a\n"+user+text)}, nil))
		admitted := must(cluster.Admit(t.Context(), spec, brokerOne))
		if err := startapply.ApplyDue(t.Context(), slog.New(slog.DiscardHandler), cluster, admitted.Due); err != nil {
			t.Fatal(err)
		}
		return spec
	}
	finish := func(spec *apply.Spec, wantPassword string) {
		t.Helper()
		if _, err := cluster.ApplySecrets(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
		c.as(sasl, "bob", wantPassword).run("topic list").want(ok)
	}
	first := start("one", "")
	second := start("two", readers("revoked"))
	c.as(sasl, "bob", "one").run("topic list").want(ok)
	c.run("acl remove revoked read t").want(ok)
	finish(second, "two")
	finish(first, "two")
	c.apply("a", user, "--dry-run").want(ok, same, matches)
}

func TestStartAppliesNoOutdatedSecrets(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	cluster := c.direct()
	const user = "users: {bob: {password: {file: password}}}\n"
	start := func(n apply.Node, password, text, wantPassword string) {
		t.Helper()
		c.write("password", password)
		log := startWith(t, cluster, n, c.write("a.yaml", "owner: a\n"+user+text))
		if warned := strings.Contains(log, "were applied before"); warned != (password != wantPassword) {
			t.Fatalf("%s: got the log %q, want a warning only for an old password", password, log)
		}
		c.as(sasl, "bob", wantPassword).run("topic list").want(ok)
	}
	start(brokerOne, "one", "", "one")
	start(brokerTwo, "one", "", "one")
	start(brokerOne, "two", "", "two")
	start(brokerTwo, "one", "", "two") // stale
	start(brokerTwo, "one", readers("new"), "two")
	c.run("acl list").want(ok, "new")
	start(brokerOne, "three", readers("new"), "three")
	start(brokerTwo, "two", readers("new"), "three") // late
	start(apply.Node{ID: 1, Directory: "empty"}, "two", readers("new"), "three")
	start(brokerTwo, "three", readers("new"), "three")
	start(brokerTwo, "two", readers("new"), "two")   // a rollback
	start(brokerOne, "three", readers("new"), "two") // which has yet to reach this broker
}

var brokerOne, brokerTwo = apply.Node{ID: 1, Directory: "one"}, apply.Node{ID: 2, Directory: "two"}

func TestStartReturnsToAnEarlierFile(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	cluster := c.direct()
	content := func(size string) string { return "topics: {t: {configs: {max.message.bytes: " + size + "}}}\n" }
	start := func(n apply.Node, text, wantSize string) {
		t.Helper()
		startWith(t, cluster, n, c.write("a.yaml", "owner: a\n"+text))
		c.run("export --no-schemas").want(ok, wantSize)
	}
	first, second, third := content("11111")+readers("reader"), content("22222"), content("33333")
	start(brokerOne, first, "11111")
	start(brokerTwo, first, "11111")
	start(brokerOne, second, "22222")
	c.run("acl remove reader read t").want(ok)
	start(brokerTwo, first, "22222") // stale
	start(brokerOne, third, "33333")
	start(brokerTwo, second, "33333") // late
	c.run("acl list").want(ok, "!reader")
	start(brokerOne, first, "11111")
	c.run("acl list").want(ok, "reader")
	start(brokerTwo, second, "11111")

	// A return that is interrupted is repeated, and a file that `millrace apply` has put in force supersedes the broker's.
	spec := must(apply.Load([]string{c.write("a.yaml", "owner: a\n"+third)}, nil))
	must(cluster.Admit(t.Context(), spec, brokerOne))
	if must(cluster.AppliedCompletely(t.Context(), spec, brokerOne)) {
		t.Error("got a completely applied file after the interruption, want an incomplete one")
	}
	start(brokerOne, third, "33333")
	c.apply("a", second).want(ok)
	start(brokerOne, third, "22222")
}

func TestSkippedFileNamesWhatStaysInForce(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	cluster := c.direct()
	start := func(n apply.Node, password string, users ...string) *apply.Spec {
		c.write("password", password)
		text := "owner: a\nusers:\n"
		for _, name := range users {
			text += "  " + name + ": {password: {file: password}}\n"
		}
		path := c.write("a.yaml", text)
		startWith(t, cluster, n, path)
		return must(apply.Load([]string{path}, nil))
	}
	var spec *apply.Spec
	want := func(wantSettled bool, commands ...string) {
		t.Helper()
		all, settled, err := cluster.Undeclared(t.Context(), spec, brokerTwo)
		var got []string
		for _, u := range all {
			got = append(got, u.Command)
		}
		if err != nil || settled != wantSettled || !slices.Equal(got, commands) {
			t.Fatalf("got the commands %q, settled=%t and %v, want %q and settled=%t", got, settled, err, commands, wantSettled)
		}
	}
	start(brokerOne, "one", "bob")
	start(brokerOne, "two", "bob", "contractor")
	spec = start(brokerTwo, "one", "bob")
	want(false) // broker 1 is running
	start(apply.Node{ID: 1, Directory: "empty"}, "one", "bob")
	applyFile := "apply " + spec.Files()[0]
	want(false, "user delete contractor", applyFile)
	c.run(applyFile).want(ok)
	want(false, "user delete contractor")
	c.run("user delete contractor --yes").want(ok)
	want(true)

	start(brokerTwo, "three", "bob")
	start(apply.Node{ID: 9, Directory: "gone"}, "four", "bob", "canary")
	spec = start(brokerTwo, "three", "bob") // an ordinary restart
	want(false, "user delete canary", applyFile)
}

func TestPasswordChangedByOtherMeans(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	const user = "users: {bob: {password: {file: password}}}\n"
	c.write("password", "declared")
	c.apply("a", user).want(ok, matches)
	byHand := kadm.UpsertSCRAM{User: "bob", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "by hand"}
	if err := must(c.direct().Admin.Admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{byHand})).Error(); err != nil {
		t.Fatal(err)
	}
	c.apply("a", user, "--dry-run").want(cli.ExitDrift, "changed by other means")
	c.apply("a", user).want(ok, matches)
	c.as(sasl, "bob", "declared").run("topic list").want(ok)
}

// startWith does with a file what a broker's start does, and returns the log.
func startWith(t *testing.T, cluster *apply.Cluster, n apply.Node, path string) string {
	t.Helper()
	spec := must(apply.Load([]string{path}, nil))
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	admitted, err := startapply.Admit(t.Context(), logger, cluster, spec, n)
	if err == nil {
		err = startapply.ApplyDue(t.Context(), logger, cluster, admitted.Due)
	}
	if err = errors.Join(err, startapply.ApplySecrets(t.Context(), logger, cluster, spec)); err != nil {
		t.Fatalf("got %v and the log %q, want no error", err, log.String())
	}
	return log.String()
}

func TestStartBringsNoLeakedPasswordBack(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	cluster := c.direct()
	start := func(users ...string) string {
		t.Helper()
		text := "owner: a\nusers:\n"
		for _, name := range users {
			text += "  " + name + ": {password: {file: password}}\n"
		}
		return startWith(t, cluster, brokerOne, c.write("a.yaml", text))
	}
	c.write("password", "leaked")
	start("bob", "eve")
	c.run("user password bob --yes --password-file " + c.write("other", "by-hand")).want(ok)
	c.run("user delete eve --yes").want(ok)
	if log := start("bob", "eve", "new"); !strings.Contains(log, `differing="bob, eve"`) {
		t.Errorf("got the log %q, want a warning of bob and eve", log)
	}
	c.as(sasl, "bob", "by-hand").run("topic list").want(ok)
	c.as(sasl, "new", "leaked").run("topic list").want(ok)
	if users := must(cluster.Admin.HavePasswords(t.Context(), map[string]string{"eve": "leaked"})); len(users) > 0 {
		t.Errorf("got the users %v, want eve to stay deleted", users)
	}
	c.write("password", "replaced")
	start("bob")
	c.as(sasl, "bob", "replaced").run("topic list").want(ok)
}
