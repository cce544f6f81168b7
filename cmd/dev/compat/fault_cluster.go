//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"

	"millrace/internal/testkit/faultapi/faultwire"
)

// faultCluster is a process of `millrace start --faults`.
type faultCluster struct {
	*place
	api string
}

// startFaultCluster starts brokers that run until the context ends.
func startFaultCluster(ctx context.Context, binary string, nodes int, configs ...string) (*faultCluster, error) {
	args := []string{"start", "--faults", "--json", "--free-ports", "--exit-on-eof", "--nodes", strconv.Itoa(nodes)}
	for _, config := range configs {
		args = append(args, "--override", config)
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	var log bytes.Buffer
	cmd.Stderr = &log
	if _, err := cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	var ready struct{ BootstrapServers, FaultAPI string }
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		return nil, fmt.Errorf("starting the cluster: %w (%v): %.1500s", err, cmd.Wait(), &log)
	}
	go cmd.Wait() //nolint:errcheck // the context kills it
	return &faultCluster{&place{at: strings.Split(ready.BootstrapServers, ","), factor: nodes}, ready.FaultAPI}, nil
}

// request calls the fault API. body and response may be nil.
func (c *faultCluster) request(ctx context.Context, method, path string, body, response any) error {
	var encoded bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&encoded).Encode(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.api+path, &encoded)
	if err != nil {
		return err
	}
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer r.Body.Close() //nolint:errcheck // it was read
	text, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("%s %s: %s: %s", method, path, r.Status, text)
	}
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(text, response)
}

// addRule returns the path of the new rule.
func (c *faultCluster) addRule(ctx context.Context, rule faultwire.Rule) (string, error) {
	var status faultwire.RuleStatus
	err := c.request(ctx, http.MethodPost, "/rules", rule, &status)
	return fmt.Sprint("/rules/", status.ID), err
}

func (c *faultCluster) awaitHit(ctx context.Context, rule string) error {
	return until(ctx, "the fault rule hits a request", func() (bool, error) {
		var status faultwire.RuleStatus
		err := c.request(ctx, http.MethodGet, rule, nil, &status)
		return status.Hits > 0, err
	})
}
