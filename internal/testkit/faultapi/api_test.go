package faultapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
)

type client struct {
	t   *testing.T
	url string
}

func serve(t *testing.T, nodes int) client {
	t.Helper()
	rules := faultrule.NewInjector(1, nil)
	cluster, err := testcluster.Start(t.Context(), testcluster.Options{Nodes: nodes, WrapConn: rules.Wrap})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	l, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := NewServer(cluster, rules)
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return client{t, "http://" + l.Addr().String()}
}

// want sends "METHOD PATH BODY" with pairs of headers, and checks the status and a part of the response.
func (c client) want(line string, status int, part string, headers ...string) []byte {
	c.t.Helper()
	words := append(strings.SplitN(line, " ", 3), "")
	r, err := http.NewRequest(words[0], c.url+words[1], strings.NewReader(words[2]))
	if err != nil {
		c.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != status || !strings.Contains(string(body), part) || !json.Valid(body) {
		c.t.Fatalf("%.100s: got %d %s; want %d and JSON with %s", line, response.StatusCode, body, status, part)
	}
	return body
}

func TestClusterOperations(t *testing.T) {
	c := serve(t, 3)
	c.want(`POST /topics {"name":"orders","partitions":2,"configs":{"retention.ms":"60000"}}`, 200, "orders")
	c.want(`POST /topics {"name":"orders"}`, 409, "orders")
	var before faultwire.Location
	if err := json.Unmarshal(c.want("GET /leader?topic=orders&partition=1", 200, "broker"), &before); err != nil {
		t.Fatal(err)
	}
	next := before.Broker%3 + 1
	c.want(fmt.Sprintf(`POST /leader {"topic":"orders","partition":1,"to":%d}`, next), 200, fmt.Sprintf(`{"broker":%d}`, next))
	c.want(`POST /coordinator {"group":"a/..","to":2}`, 200, `{"broker":2}`)
	c.want("GET /coordinator?group=a%2F..", 200, `{"broker":2}`)
	c.want("POST /brokers/1/pause", 200, `"paused":true`)
	c.want("POST /brokers/1/resume", 200, `"id":1`)
	c.want("POST /brokers/1/isolate", 200, `"isolated":true`)
	c.want(`POST /partition {"sides":[[2]]}`, 200, `"sides":[[1,3],[2]]`)
	c.want("GET /leader?topic=orders", 503, "majority")
	c.want("POST /heal", 200, `"sides":[]`)
	c.want("POST /brokers/3/kill", 200, `"running":false`)
	c.want(`POST /leader {"topic":"orders","to":3}`, 422, "down")
	c.want("POST /power-off", 200, `"running":false`)
	c.want(`POST /rules {"action":"drop-request"}`, 200, `"id":1`)
	if state := string(c.want("POST /recover", 200, "brokers")); strings.Count(state, `"running":true,"paused":false,"isolated":false`) != 3 {
		t.Errorf("after a recovery the state is %s; want three healthy brokers", state)
	}
	c.want("GET /rules", 200, `{"rules":[]}`)
}

func TestRulesAndRefusals(t *testing.T) {
	c := serve(t, 1)
	c.want(`POST /rules {"api":"produce","delayMs":20,"times":2}`, 200, `{"id":1,"api":"Produce","times":2,"action":"delay","delayMs":20,"matches":0,"hits":0}`)
	c.want("POST /rules \ufeff"+`{"error":"NOT_COORDINATOR"}`, 200, `"id":2`)
	c.want("GET /rules/2", 200, "NOT_COORDINATOR")
	c.want("DELETE /rules/2", 200, "NOT_COORDINATOR")
	c.want("DELETE /rules/2", 404, "no rule 2")
	c.want("DELETE /rules", 200, "Produce")
	c.want(`POST /rules {"api":"Fetch","error":"NOT_COORDINATOR"}`, 400, "it can return CORRUPT_MESSAGE")
	c.want(`POST /rules {"action":"drop-request","client_id":"a"}`, 400, "client_id")
	c.want(`POST /rules {"action":"drop-request","broker":2}`, 404, "no broker 2")
	c.want(`POST /rules {"delayMs":1e300}`, 400, "delay")
	c.want(`POST /rules {"action":"drop-request","times":0}`, 400, "times must be greater than 0")
	c.want(`POST /rules {"action":"drop-request","chance":0.0}`, 400, "chance must be greater than 0")
	c.want(`POST /rules {"action":"drop-request","times":null,"chance":0.5}`, 200, `"id":3,"chance":0.5,`)
	c.want(`POST /rules {"times":"1"}`, 400, "times")
	c.want("POST /rules "+strings.Repeat(" ", maxBodyBytes+1), 413, "larger")
	c.want("POST /power-off?brokers=1", 400, "brokers")
	c.want("POST /partition", 400, "sides")
	c.want("GET /leader?topic=missing", 404, "missing")
	c.want("GET /coordinator", 400, "either")
	c.want("POST /brokers/one/kill", 400, "broker id")
	c.want("POST /brokers/1/crash", 404, "kill")
	c.want("GET /brokers/1/kill", 405, "POST")
	c.want("GET /", 404, "/rules")
	c.want("POST /brokers/1/kill", 403, "Host", "Host", "rebound.example:9640")
	c.want("POST /brokers/1/kill", 403, "cross-origin", "Origin", "http://localhost:3000")
	c.want("GET /state", 403, "cross-origin", "Sec-Fetch-Site", "cross-site")
	c.want("GET /state", 200, `"running":true`, "Host", "localhost:9640", "Sec-Fetch-Mode", "cors")
}

func TestOnlyLoopback(t *testing.T) {
	for addr, want := range map[string]bool{"127.0.0.1:0": true, "[::1]:1": true, "localhost:1": true, ":1": false, "0.0.0.0:1": false, "a.example:1": false, "1": false} {
		if err := CheckLoopback(addr); (err == nil) != want {
			t.Errorf("%s: got %v; want accepted to be %v", addr, err, want)
		}
	}
}
