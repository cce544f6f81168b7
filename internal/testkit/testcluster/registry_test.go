package testcluster

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// registryCall returns the status and the body of a response, or the error.
func registryCall(c *Cluster, method, path, body string) string {
	request, err := http.NewRequest(method, c.RegistryURL()+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", response.StatusCode, content)
}

func register(c *Cluster, subject string) string {
	return registryCall(c, http.MethodPost, "/subjects/"+subject+"/versions", `{"schema":"\"string\""}`)
}

func wantOK(t *testing.T, got, content string) {
	t.Helper()
	if !strings.HasPrefix(got, "200 ") || !strings.Contains(got, content) {
		t.Errorf("got %s, want 200 with %s", got, content)
	}
}

// Broker 1 is both the proxy's first choice and the leader of the schemas.
func TestRegistrySurvivesFaults(t *testing.T) {
	for name, fault := range map[string]func(*Cluster, int32) error{
		"kill": (*Cluster).Kill, "stop": (*Cluster).Stop, "pause": (*Cluster).Pause, "isolate": (*Cluster).Isolate,
		"partition": func(c *Cluster, id int32) error { return c.Partition([]int32{id}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, Options{Nodes: 3, Registry: "127.0.0.1:0"})
			wantOK(t, register(c, "before"), `"id":1`)
			_, err := c.MoveLeader(t.Context(), "_schemas", 0, 1)
			must(t, err)
			responses := make(chan string, 20)
			go func() {
				defer close(responses)
				for i := range cap(responses) {
					responses <- register(c, fmt.Sprint("during", i))
				}
			}()
			wantOK(t, <-responses, `"id":1`)
			must(t, fault(c, 1))
			wantOK(t, register(c, "after"), `"id":1`)
			for response := range responses {
				wantOK(t, response, `"id":1`)
			}
			wantOK(t, registryCall(c, http.MethodGet, "/subjects", ""), `"before"`)
			wantOK(t, registryCall(c, http.MethodDelete, "/subjects/before", ""), "[1]")
		})
	}
}

func TestRegistryWaitsForRestart(t *testing.T) {
	c := start(t, Options{Nodes: 1, Registry: "127.0.0.1:0"})
	wantOK(t, register(c, "kept"), `"id":1`)
	must(t, c.PowerOff())
	response := make(chan string, 1)
	go func() { response <- registryCall(c, http.MethodGet, "/subjects", "") }()
	must(t, c.Restart(1))
	wantOK(t, <-response, `["kept"]`)
}
