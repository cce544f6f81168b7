package schemacmd_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/recordcmd"
	"millrace/cmd/millrace/internal/schemacmd"
	"millrace/internal/api/adminapi"
	"millrace/internal/server/web/webtest"
)

func TestMain(m *testing.M) {
	for _, name := range []string{cli.BrokersVariable, cli.ClientConfigVariable, cli.RegistryVariable, cli.ProfileVariable} {
		os.Unsetenv(name)
	}
	os.Setenv(cli.ProfilesFileVariable, filepath.Join(os.DevNull, "profiles.json"))
	m.Run()
}

const (
	order      = `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`
	compatible = `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"},{"name":"note","type":"string","default":""}]}`
	breaking   = `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"},{"name":"amount","type":"int"}]}`
	invoice    = `{"type":"record","name":"Invoice","fields":[{"name":"order","type":"Order"}]}`
)

// shell runs commands with the same flags.
type shell struct {
	*webtest.Cluster
	t     *testing.T
	flags []string
}

func start(t *testing.T, o webtest.Options) shell {
	c := webtest.Start(t, o)
	return shell{c, t, []string{"-b", c.Brokers[0].Addr()}}
}

func (sh shell) with(flags ...string) shell {
	sh.flags = append(flags, sh.flags...)
	return sh
}

// run wants an exit code, and the texts on either output. It returns standard output.
func (sh shell) run(input, line string, code int, texts ...string) string {
	sh.t.Helper()
	var out, errs bytes.Buffer
	s := cli.NewSession(cli.Streams{In: strings.NewReader(input), Out: &out, Err: &errs})
	root := &cobra.Command{Use: "millrace"}
	root.AddCommand(schemacmd.Command(s), recordcmd.ProduceCommand(s), recordcmd.ConsumeCommand(s))
	s.ConfigureRoot(root)
	got := s.Execute(sh.t.Context(), root, append(strings.Fields(line), sh.flags...))
	for _, text := range append(texts, "") {
		if got != code || !strings.Contains(out.String()+errs.String(), text) {
			sh.t.Fatalf("%s: got exit code %d, output %q and errors %q, want %d and %q", line, got, &out, &errs, code, text)
		}
	}
	return out.String()
}

func file(t *testing.T, name, text string) string {
	name = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestSubjects(t *testing.T) {
	sh := start(t, webtest.Options{})
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune("// an order\r\n" + order + "\r\n")) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	sh.run("", "schema list --json", 0, `{"schemas":[]}`)
	sh.run(string(wide), "schema register o -", 0, "registered version 1 of subject o: AVRO schema with id 1")
	sh.run("", "schema register o "+file(t, "o.json", "\ufeff"+order), 0, "already registered as version 1")
	sh.run(breaking, "schema check o -", cli.ExitRefused, "amount", "BACKWARD")
	sh.run(breaking, "schema register o -", cli.ExitRefused, "amount", "nothing was registered")
	sh.run(breaking, "schema diff o -", 0, `+      "name": "amount"`, "old data): no", "new data): yes", "BACKWARD: no")
	sh.run(compatible, "schema check o - --json", 0, `"compatible":true`)
	sh.run(compatible, "schema register o - --compatibility full", 0, "version 2")
	sh.run("", "schema diff o", 0, "--- o version 1 (id 1)\n+++ o version 2 (id 2)\n@@ -5,6 +5,11 @@\n", "FULL: yes")
	sh.run(sh.run("", "schema get o --version 1", 0), "schema register o -", 0, "already registered as version 1")
	sh.run(invoice, "schema register a/b -", cli.ExitRefused, "standard input", "--reference")
	sh.run(invoice, "schema register a/b - -r Order=o", 0, "id 3")
	sh.run("", "schema get --id 3", 0, "reference Order=o:2")
	sh.run("", "schema delete o", cli.ExitRefused, "refer to it")
	sh.run("", "schema delete a/b --permanent", 0, "permanently deleted 1 version")
	sh.run("", "schema delete o --version latest", 0, "soft-deleted version 2")
	sh.run("", "schema list o --deleted --json", 0, `"version":2,"id":2,"schemaType":"AVRO","deleted":true`)
	sh.run("", "schema get a/b", cli.ExitNotFound)
	sh.run("", "schema check --repair", 0, "0 problems")
	for i, c := range [][2]string{
		{"/* { */ message M { optional int32 id = 1; }", "PROTOBUF"}, {`{"type":"object"}`, "JSON"}, {`{"type":"array","items":"int"}`, "AVRO"}, {`"string"`, "AVRO"},
	} {
		sh.run(c[0], fmt.Sprintf("schema register s%d -", i), 0, c[1])
	}
}

func TestRecords(t *testing.T) {
	sh := start(t, webtest.Options{})
	sh.Topic("orders", 1, "millrace.value.schema.check", "full")
	sh.Topic("copy", 1)
	sh.run("", `produce orders --schema {"id":1}`, cli.ExitNotFound, "orders-value has no schema")
	sh.run(`{"id":1}`+"\r\n\r\n", "produce orders --schema "+file(t, "o.avsc", order), 0, "registered version 1", "wrote 1 record")
	sh.run("", `produce orders --schema 1 {"id":2}`, 0, "offset 1")
	sh.run("\n"+`{"id":"x"}`, "produce --schema orders", cli.ExitFailed, "line 2", "id")
	const all = " -o earliest --until-end"
	const exact, decoded = "\x00\x00\x00\x00\x01\x02\n\x00\x00\x00\x00\x01\x04\n", `{"id":1}` + "\n" + `{"id":2}` + "\n"
	sh.run("", "consume orders --decode"+all, 0, decoded)
	sh.run("", "consume orders --registry "+sh.URL(0)+all, 0, decoded)
	lines := sh.run("", "consume orders --json"+all, 0, `"valueSchemaId":1,"valueDecoded":{"id":2}`)
	sh.run(lines, "produce copy -f json", 0)
	sh.run("", "consume copy"+all, 0, exact)

	sh.run("message K { optional string k = 1; }", "schema register keys -", 0)
	sh.run(`{"k":"a"}|{"id":3}`, "produce copy --key-delimiter | --key-schema keys --schema orders-value:1", 0)
	sh.run("", "consume copy --decode -f %k=%v"+all, 0, `{"k":"a"}={"id":3}`)
	sh.run("", "produce copy -f hex 0000000063ff", 0)
	sh.run("", "consume copy --json"+all, 0, `"valueBase64":"AAAAAGP/"}`)
	sh.run("", "consume copy --decode"+all, cli.ExitNotFound, decoded, "offset 3", "schema 99")

	sh.run("000000000102\n0000000063ff\n", "produce orders -f hex", cli.ExitRefused, "rejected line 2", "schema 99")
	sh.run("", "produce copy --expect 3 a", cli.ExitRefused, "next offset of the partition is 4")
	sh.run("", "produce copy --expect 4 a b", 0, "offsets 4 to 5")
	sh.run("", "produce orders --expect 2 -f hex 000000000102 ff", cli.ExitRefused, "rejected record 2")
}

func TestImport(t *testing.T) {
	from, to := start(t, webtest.Options{}), start(t, webtest.Options{})
	from.run(`"int"`, "schema register gone -", 0)
	from.run("", "schema delete gone --permanent", 0)
	from.run(order, "schema register z - --compatibility NONE", 0)
	from.run(invoice, "schema register a - -r Order=z", 0)
	from.run(compatible, "schema register z -", 0)
	from.run("", "schema delete z --version 2", 0)
	from.run(order, "schema register :.east:z -", 0)
	to.Admin().Do("PUT", "/mode", `{"mode":"READONLY"}`).Want(200)
	line := "schema import " + from.URL(0)
	same := func() {
		t.Helper()
		const path = "/schemas?deleted=true"
		to.Admin().Get(path).Want(200, string(from.Admin().Get(path).Body))
	}
	to.run("", line+" --dry-run", 0, "would import 4 of 4")
	to.run("", line, 0, "imported 4 of 4", "1 config", "mode READONLY")
	same()
	to.Admin().Get("/config/z").Want(200, "NONE")
	to.Admin().Get("/mode").Want(200, "READONLY")
	from.run("", "schema delete a", 0)
	from.run("", "schema delete z", 0)
	to.run("", line+" --mode readwrite", 0, "imported 0 of 4", "2 deletions and 0 configs")
	same()
	to.run(`"long"`, "schema register mine -", 0, "id 5")
	from.run(`"string"`, "schema register theirs -", 0, "id 5")
	to.run("", line, cli.ExitRefused, "id 5 of version 1 of subject theirs belongs to another schema", "nothing was changed")
	to.run("", "schema delete mine --permanent", 0)
	to.run("", line+" --dry-run", cli.ExitRefused, "permanently deleted", "--reuse-deleted-ids")
	to.run("", line, cli.ExitRefused, "permanently deleted")
	to.run("", line+" --reuse-deleted-ids", 0, "imported 1 of 5", "verified")
}

func TestCredentialsGoOnlyToTheClustersRegistry(t *testing.T) {
	sh := start(t, webtest.Options{Secured: true})
	sh.Topic("orders", 1)
	sh.User("alice")
	sh.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
	sh.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	alice := sh.with("--client-config", file(t, "alice.properties",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=alice\nsasl.password="+webtest.Password("alice")))
	alice.run(order, "schema register orders-value -", 0)
	alice.run("", `produce orders --schema {"id":1}`, 0)
	alice.run("", "consume orders --decode -o earliest --until-end", 0, `{"id":1}`)
	alice.run("", "schema list --registry "+sh.URL(0), 0, "orders-value")
	sh.run("", "schema list --registry "+sh.URL(0), cli.ExitRefused, "requires authentication")
	sh.run("", "schema list --client-config "+file(t, "http.properties",
		"schema.registry.url="+sh.URL(0)+"\nbasic.auth.user.info=alice:"+webtest.Password("alice")), 0, "orders-value")

	var open, gotCredentials atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			gotCredentials.Store(true)
		}
		if !open.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
		io.WriteString(w, `{"id":"another"}`)
	}))
	defer other.Close()
	alice.run("", "schema import "+other.URL, cli.ExitRefused, "--source-config")
	sh.Brokers[0].Node().Gateway().AnnounceRegistry(adminapi.RegistryAddress{URLs: []string{other.URL}, Instance: "elsewhere"})
	for _, isOpen := range []bool{false, true} {
		open.Store(isOpen)
		alice.run("", "schema list", cli.ExitNoBroker, "does not belong to this cluster")
	}
	if gotCredentials.Load() {
		t.Error("another server got the credentials")
	}
}
