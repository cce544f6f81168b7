package podcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/securecmd"
	"millrace/internal/auth/authority"
	"millrace/node/config"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := securecmd.ReplaceFile(filepath.Join(dir, name), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
}

func readText(dir, name string) string { return string(must(os.ReadFile(filepath.Join(dir, name)))) }

// onCluster returns a placement whose API server has these objects, by path.
func onCluster(t *testing.T, objects map[string]string) placement {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		object, ok := objects[strings.TrimPrefix(r.URL.Path, "/api/v1/")]
		if !ok || r.Header.Get("Authorization") != "Bearer token" {
			http.Error(w, `{"message": "it is forbidden"}`, http.StatusForbidden)
			return
		}
		fmt.Fprint(w, object)
	}))
	t.Cleanup(server.Close)
	api := apiClient{url: server.URL, token: "token", http: server.Client()}
	return placement{node: "n", namespace: "ns", api: func() (apiClient, error) { return api, nil }}
}

const (
	testNode = `{"metadata": {"labels": {"zone": "eu-1a"}},
		"status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.1"}, {"type": "ExternalIP", "address": "2001:db8::1"}]}}`
	nodePort     = `{"spec": {"type": "NodePort", "ports": [{"port": 9094, "nodePort": 30001}]}}`
	loadBalancer = `{"spec": {"type": "LoadBalancer", "ports": [{"port": 9094, "nodePort": 30001}]}, "status": {"loadBalancer": {"ingress": [%s]}}}`
)

func TestExternalAddress(t *testing.T) {
	for _, c := range []struct{ service, host, want string }{
		{nodePort, "", "EXTERNAL://[2001:db8::1]:30001"},
		{nodePort, "k.example", "EXTERNAL://k.example:30001"},
		{fmt.Sprintf(loadBalancer, `{"ip": "192.0.2.1"}`), "", "EXTERNAL://192.0.2.1:9094"},
		{fmt.Sprintf(loadBalancer, `{"hostname": "lb.example"}`), "", "EXTERNAL://lb.example:9094"},
		{fmt.Sprintf(loadBalancer, ""), "k.example", "EXTERNAL://k.example:9094"},
		{fmt.Sprintf(loadBalancer, ""), "", "waiting: the load balancer of the Service s has no address"},
		{`{"spec": {"type": "ClusterIP", "ports": [{"port": 9094}]}}`, "", "instead of NodePort or LoadBalancer"},
	} {
		p := onCluster(t, map[string]string{"nodes/n": testNode, "namespaces/ns/services/s": c.service})
		p.service, p.externalHost, p.podHost = "s", c.host, "pod"
		added, err := p.properties(t.Context(), nil, nil)
		got := added["advertised.listeners"]
		if err != nil {
			got = err.Error()
		}
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s with the host %q: got %q, want %q", c.service, c.host, got, c.want)
		}
	}
}

func TestUnknownRackIsAwaited(t *testing.T) {
	for want, objects := range map[string]map[string]string{"has no label region": {"nodes/n": testNode}, "it is forbidden": nil} {
		p := onCluster(t, objects)
		p.rackLabel = "region"
		_, err := p.properties(t.Context(), nil, nil)
		if !errors.Is(err, errPending) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a pending error with %q", err, want)
		}
	}
}

func keyStoreFor(t *testing.T, host string) string {
	now := time.Now()
	ca, _, err := authority.New("test", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	pair := must(ca.Issue(authority.Request{Name: host, Hosts: []string{host}, From: now, To: now.Add(time.Hour)}))
	return string(pair.Key) + string(pair.Certificate)
}

func TestOwnKeysAreCopiedAndRenewed(t *testing.T) {
	k := keys{id: 1, secrets: t.TempDir(), out: t.TempDir()}
	p := onCluster(t, map[string]string{"nodes/n": testNode, "namespaces/ns/services/s": nodePort})
	p.rackLabel, p.service, p.externalHost = "zone", "s", "k.example"
	if err := prepare(t.Context(), k, p); !errors.Is(err, errPending) {
		t.Fatalf("without the Secret: got %v, want a pending error", err)
	}
	writeFiles(t, k.secrets, map[string]string{
		"node-0/peer.pem": "other", "node-1/peer.pem": "own", "node-1/..data/peer.pem": "own", "node-1/server.pem": keyStoreFor(t, "pod"),
		"node-1/server.properties": string(securecmd.NodeProperties(1, "pod", clientPort, superUser)),
	})
	if err := prepare(t.Context(), k, p); !errors.Is(err, errPending) || !strings.Contains(err.Error(), "renew --hosts k.example") {
		t.Fatalf("with a certificate for another name: got %v, want the remedy", err)
	}
	writeFiles(t, k.secrets, map[string]string{"node-1/server.pem": keyStoreFor(t, "k.example")})
	if err := prepare(t.Context(), k, p); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, k.secrets, map[string]string{"node-1/peer.pem": "renewed"})
	if err := k.sync(); err != nil {
		t.Fatal(err)
	}
	if got := readText(k.out, "peer.pem"); got != "renewed" {
		t.Errorf("got the peer key %q, want the renewed one", got)
	}
	if got := must(os.ReadDir(k.out)); len(got) != 3 {
		t.Errorf("got the files %v, want the Secret's three", got)
	}
	properties := must(config.ParseProperties([]byte(readText(k.out, "server.properties"))))
	for name, want := range map[string]string{
		"broker.rack": "eu-1a", "advertised.listeners": "CLIENTS://pod:9092,EXTERNAL://k.example:30001",
		"listener.security.protocol.map": "CLIENTS:SASL_SSL,EXTERNAL:SASL_SSL", "millrace.security": "strict",
	} {
		if properties[name] != want {
			t.Errorf("%s: got %q, want %q", name, properties[name], want)
		}
	}
}

func TestIssuedKeysLeaveThePasswordOut(t *testing.T) {
	k := keys{secrets: t.TempDir(), out: t.TempDir(), issuedFor: "pod", clientFile: filepath.Join(t.TempDir(), "client")}
	writeFiles(t, k.secrets, map[string]string{
		"server-0/tls.key": "server key", "server-0/tls.crt": "server", "server-0/ca.crt": "client CA",
		"peer-0/tls.key": "peer key", "peer-0/tls.crt": "peer", "admin/password": "swordfish\n",
	})
	if err := prepare(t.Context(), k, placement{}); !errors.Is(err, errPending) || !strings.Contains(err.Error(), "ca.crt") {
		t.Fatalf("without the peer CA: got %v, want a pending error that names it", err)
	}
	writeFiles(t, k.secrets, map[string]string{"peer-0/ca.crt": "peer CA"})
	if err := prepare(t.Context(), k, placement{}); err != nil {
		t.Fatal(err)
	}
	got := []string{readText(k.out, "server.pem"), readText(k.out, "peer.pem"), readText(k.out, "brokers.pem")}
	if want := []string{"server key\nserver", "peer key\npeer", "peer CA"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, file := range must(os.ReadDir(k.out)) {
		if strings.Contains(readText(k.out, file.Name()), "swordfish") {
			t.Errorf("got the password in the broker's %s, want only verifiers", file.Name())
		}
	}
	if client := readText("", k.clientFile); !strings.Contains(client, `password="swordfish"`) || !strings.Contains(client, "client CA") {
		t.Errorf("got the client file\n%swant the password and the client CA", client)
	}
}

func TestStopWait(t *testing.T) {
	const long = time.Hour
	for _, c := range []struct {
		name                string
		statuses            []int
		limit, unknownLimit time.Duration
		uninstalled         bool
		want                string
	}{
		{"safe after an election", []int{409, 503, 0, 409, 200}, long, long, false, "<nil>"},
		{"uninstalled", []int{409}, long, long, true, "<nil>"},
		{"never safe", []int{409}, 0, long, false, "rollout.waitSeconds has passed"},
		{"no quorum", []int{503}, long, 0, false, "stopping unchecked"},
	} {
		asked := 0
		w := stopWait{limit: c.limit, unknownLimit: c.unknownLimit, uninstalled: func(context.Context) bool { return c.uninstalled }}
		w.status = func(context.Context) int {
			asked++
			return c.statuses[asked-1]
		}
		if got := fmt.Sprint(w.run(t.Context())); !strings.Contains(got, c.want) || asked != len(c.statuses) {
			t.Errorf("%s: got %q after %d requests, want %q after %d", c.name, got, asked, c.want, len(c.statuses))
		}
	}
}

func TestOtherProgramsAreNotStopped(t *testing.T) {
	child := exec.CommandContext(t.Context(), "cat")
	input := must(child.StdinPipe())
	if err := child.Start(); err != nil {
		t.Skip("needs cat:", err)
	}
	refusal := terminate(child.Process.Pid)
	input.Close()
	if exit := child.Wait(); refusal == nil || exit != nil {
		t.Errorf("got the error %v and the child's exit %v, want a refusal and a normal exit", refusal, exit)
	}
}
