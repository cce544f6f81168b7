package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
)

func readyz(t *testing.T, address string) string {
	t.Helper()
	r, err := http.Get("http://" + address + "/readyz")
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return ""
	}
	return string(text)
}

// TestBrokersGone kills two brokers of three, one after the other, and reads what is told about them.
func TestBrokersGone(t *testing.T) {
	t.Parallel()
	at, dir := ports.For(t, 9), t.TempDir()
	peers := fmt.Sprintf("1@%s,2@%s,3@%s", at[0], at[1], at[2])
	var nodes []*process
	for i := range 3 {
		nodes = append(nodes, startProcess(t, nil, "start", "--node-id", fmt.Sprint(i+1), "--peers", peers, "--listen", at[3+i], "--http", at[6+i],
			"--data", filepath.Join(dir, fmt.Sprint(i))))
	}
	one := "--brokers=" + at[3]
	eventually(t, "the cluster is there", func() bool { return strings.Contains(nodes[0].out.String(), "listening") })
	eventually(t, "a topic can be made", func() bool { return millrace("", "topic", "create", "t", "--if-not-exists", one).code == cli.ExitOK })
	millrace("", "topic", "create", "lone", "--partitions", "3", "--replication-factor", "1", one).want(t, 0, "created topic lone with 3 partitions\n")

	nodes[2].Process.Kill()
	eventually(t, "the broker is silent", func() bool {
		r := millrace("", "cluster", "describe", one)
		return strings.Contains(r.out, "unreachable, last seen") && strings.Contains(r.out, "connection refused") && strings.Contains(r.out, "metadata led by")
	})
	eventually(t, "one of three partitions has no leader, and the others can be asked", func() bool {
		r := millrace("", "transaction", "explain", "lone", one)
		return r.code == cli.ExitOK && strings.Count(r.out, "it has no leader") == 1
	})
	nodes[1].Process.Kill()
	eventually(t, "there is no majority", func() bool {
		r := millrace("", "cluster", "describe", one)
		return strings.Count(r.out, "unreachable, last seen") == 2 && strings.Contains(r.out, "metadata quorum has no leader")
	})
	eventually(t, "the topic has no leader", func() bool {
		r := millrace("", "topic", "describe", "t", one)
		return r.code == cli.ExitOK && strings.Contains(r.out, "[1 2 3]") && strings.Contains(r.out, "no leader")
	})
	if r := millrace("", "cluster", "describe", one); strings.Count(r.out, " now") != 1 {
		t.Errorf("got\n%swant only broker 1 to be heard of now", r.out)
	}
	millrace("", "group", "list", one).wantError(t, cli.ExitNoBroker, "a broker of the cluster, at ")
	if text := readyz(t, at[6]); !strings.Contains(text, "unreachable: node 2 ("+at[1]+"), node 3 ("+at[2]+")") {
		t.Errorf("/readyz says\n%s", text)
	}
}

// TestWrongPeer starts a node with an address at which nobody listens.
func TestWrongPeer(t *testing.T) {
	t.Parallel()
	at := ports.For(t, 6)
	peers := fmt.Sprintf("1@%s,2@%s,3@%s", at[0], at[1], at[2])
	one := startProcess(t, nil, "start", "--node-id=1", "--peers", peers, "--listen", at[3], "--http", at[4], "--data", filepath.Join(t.TempDir(), "data"))
	eventually(t, "/readyz names the address", func() bool { return strings.Contains(readyz(t, at[4]), at[1]+" (node 2: connection refused)") })
	eventually(t, "the command names the address", func() bool { return strings.Contains(one.err.String(), at[2]+" (node 3: connection refused)") })
}
