package applycmd

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"millrace"
	"millrace/cmd/millrace/internal/aclcmd"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/clustercmd"
	"millrace/cmd/millrace/internal/configcmd"
	"millrace/cmd/millrace/internal/namespacecmd"
	"millrace/cmd/millrace/internal/queuecmd"
	"millrace/cmd/millrace/internal/quotacmd"
	"millrace/cmd/millrace/internal/recordcmd"
	"millrace/cmd/millrace/internal/schemacmd"
	"millrace/cmd/millrace/internal/topiccmd"
	"millrace/cmd/millrace/internal/usercmd"
	"millrace/internal/client/apply"
	"millrace/node/config"
)

// target runs commands against a cluster, in a directory of files.
type target struct {
	t       *testing.T
	address string
	dir     string
	// flags are added to every command.
	flags []string
}

func startBroker(t *testing.T, o millrace.Options) *millrace.Broker {
	t.Helper()
	b, err := millrace.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

// open starts a broker with a registry, and without an authorizer.
func open(t *testing.T) target {
	b := startBroker(t, millrace.Options{APIs: millrace.APIs{Registry: "127.0.0.1:0"}})
	return target{t: t, address: b.Addr(), dir: t.TempDir()}
}

// guardedProperties make a client without credentials a super user.
func guardedProperties() map[string]string {
	return map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": config.ScramSHA256,
		"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS",
	}
}

// guarded starts a broker with an authorizer, and also returns the address of its SASL listener.
func guarded(t *testing.T) (admin target, sasl string) {
	b := startBroker(t, millrace.Options{Properties: guardedProperties()})
	listeners := b.Node().Listeners()
	return target{t: t, address: listeners[0].Listen, dir: t.TempDir()}, listeners[1].Listen
}

func (c target) as(address, user, password string) target {
	properties := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=%s\nsasl.password=%s\n", user, password)
	c.address, c.flags = address, []string{"--client-config", c.write(user+password+".properties", properties)}
	return c
}

func (c target) write(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

type result struct {
	t        *testing.T
	code     int
	out, err string
}

func (c target) runIn(ctx context.Context, args ...string) result {
	var out, errs bytes.Buffer
	s := cli.NewSession(cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	root := &cobra.Command{Use: "millrace"}
	root.AddCommand(Command(s), ExportCommand(s), topiccmd.Command(s), configcmd.Command(s), aclcmd.Command(s), schemacmd.Command(s))
	root.AddCommand(quotacmd.Command(s), usercmd.Command(s), namespacecmd.Command(s), recordcmd.ProduceCommand(s))
	root.AddCommand(queuecmd.Command(s), clustercmd.Command(s))
	s.ConfigureRoot(root)
	code := s.Execute(ctx, root, append(append(args, "--brokers", c.address), c.flags...))
	return result{c.t, code, out.String(), errs.String()}
}

func (c target) run(line string) result { return c.runIn(c.t.Context(), strings.Fields(line)...) }

// apply applies a complete file that is named after its owner.
func (c target) apply(owner, text string, flags ...string) result {
	path := c.write(owner+".yaml", "owner: "+owner+"\n"+text+"\n...\n")
	return c.runIn(c.t.Context(), append([]string{"apply", path}, flags...)...)
}

// want checks the exit code, and that the output has each text, or lacks it if it begins with !.
func (r result) want(code int, texts ...string) result {
	r.t.Helper()
	ok := r.code == code
	for _, text := range texts {
		unwanted, negated := strings.CutPrefix(text, "!")
		ok = ok && strings.Contains(r.out+r.err, unwanted) != negated
	}
	if !ok {
		r.t.Fatalf("got exit code %d and\n%.3000s%.3000s\nwant %d and %q", r.code, r.out, r.err, code, texts)
	}
	return r
}

// direct returns the cluster for a test that calls package apply itself.
func (c target) direct() *apply.Cluster {
	cluster := c.through(func(conn net.Conn) net.Conn { return conn })
	c.t.Cleanup(cluster.Admin.Kafka.Close)
	return cluster
}
