//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/ports"
)

// The clients of the Schema Registry and the HTTP APIs get a new cluster at each place, of the same size and security. The
// shared clusters would not do: their authorizer makes every HTTP request authenticate.
//
// Their harnesses are in the directory registry. They are called like the others, and COMPAT_URLS has the brokers' HTTP
// addresses. For each of orderFormats, PREFIX-FORMAT is an empty topic that validates values, and REFERENCE-FORMAT has the
// orders that franz-go wrote. They print no description for a check that passed: it is in registryChecks.

// Areas of these checks.
const (
	registryArea = "schema registry"
	httpArea     = "records over HTTP"
)

// applicationUser may only produce to and consume from the client's own topics. It has securePassword.
const applicationUser = "application"

// registryChecks describes the checks that the clients share.
func registryChecks() map[string]string {
	checks := map[string]string{
		"validation":       "the topic rejects a value without a schema id, one with the id of another subject, and a truncated one",
		"administration":   "look-up, compatibility test, level, read-only mode, soft and permanent deletion, on alternating brokers",
		"nested message":   "a Protobuf message inside another, with a map, a oneof and a well-known type",
		"GUID in a header": "registered and looked up, validated by the topic, and decoded",
		"Avro references":  "resolved on another broker; the referenced subject cannot be deleted",
		"permissions":      "ACLs on a topic suffice to use its schemas; other subjects get 403, and an unknown user 401",
	}
	for _, f := range orderFormats {
		checks[f.name] = "registered on one broker; 10 records produced, and decoded through another"
		checks[f.name+", evolution"] = "version 2 adds a field, and records of both versions are read; an incompatible version gets 409"
		checks[f.name+", from franz-go"] = "20 records of two versions"
		checks[f.name+", to franz-go"] = "20 records of two versions"
	}
	return checks
}

// withHTTP runs a client's checks on a cluster of its own that serves HTTP.
func withHTTP(run runner, flags ...string) runner {
	return func(ctx context.Context, shared *place, r *report) {
		if !slices.Contains(shared.areas, registryArea) && !slices.Contains(shared.areas, httpArea) {
			return
		}
		dir, err := os.MkdirTemp("", "compat-registry-")
		if err != nil {
			r.add(shared, "harness", "start", failed, err.Error())
			return
		}
		defer os.RemoveAll(dir)
		p := *shared
		if p.cluster, err = makeCluster(ctx, p.binary, dir, p.factor, p.login); err == nil {
			defer p.cluster.Kill()
			err = startHTTP(ctx, &p, p.prefix(r.client), flags)
		}
		if err != nil {
			r.add(shared, "harness", "start", failed, err.Error())
			return
		}
		run(ctx, &p, r)
		r.describe(registryChecks())
	}
}

// describe gives the checks that have no description theirs.
func (r *report) describe(checks map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, x := range r.results {
		if x.detail == "" {
			r.results[i].detail = checks[x.name]
		}
	}
}

// startWithHTTP starts the cluster of a place with HTTP addresses.
func startWithHTTP(ctx context.Context, p *place, flags []string) error {
	addresses, err := ports.Addresses(p.factor)
	if err != nil {
		return err
	}
	p.at, p.ports = p.cluster.Brokers(), secureAddresses(p.cluster)
	for i, b := range p.cluster.Nodes {
		args, scheme := slices.Concat(b.Args(), flags, []string{"--http=" + addresses[i]}), "http://"
		if p.login != nil {
			args, scheme = append(args, "--override", "millrace.http.keystore.location="+filepath.Join(p.login.dir, "server.pem")), "https://"
		}
		p.urls = append(p.urls, scheme+addresses[i])
		if err := errors.Join(b.Prepare(ctx), b.StartArgs(args)); err != nil {
			return err
		}
	}
	for _, b := range p.cluster.Nodes {
		if err := b.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startHTTP is startWithHTTP, and creates the place's users and topics.
func startHTTP(ctx context.Context, p *place, prefix string, flags []string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	if err := startWithHTTP(ctx, p, flags); err != nil {
		return err
	}
	if p.login != nil {
		if err := errors.Join(addUser(ctx, p.at), onCluster(p, func(c *cluster) error { return addApplication(ctx, c, prefix) })); err != nil {
			return err
		}
	}
	if err := createOrderTopics(ctx, p, prefix); err != nil {
		return err
	}
	for _, f := range orderFormats {
		if err := errors.Join(f.write(ctx, p, 0, reference, 1), f.write(ctx, p, 0, reference, 2)); err != nil {
			return fmt.Errorf("writing the reference topic for %s: %w", f.name, err)
		}
	}
	return nil
}

// addApplication creates applicationUser and its ACLs.
func addApplication(ctx context.Context, c *kgo.Client, prefix string) error {
	a := kadm.NewClient(c)
	users, err := a.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: applicationUser, Mechanism: kadm.ScramSha512, Password: securePassword}})
	if err = errors.Join(err, users.Error()); err != nil {
		return err
	}
	acls, err := a.CreateACLs(ctx, kadm.NewACLs().Allow("User:"+applicationUser).Topics(prefix).
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite))
	for _, acl := range acls {
		err = errors.Join(err, acl.Err)
	}
	return err
}

// createOrderTopics creates the topics, and waits until every broker knows the last one, and so the users and ACLs too.
func createOrderTopics(ctx context.Context, p *place, prefix string) error {
	last := prefix + "-plain"
	err := onCluster(p, func(c *cluster) error {
		validated := []string{prefix + "-nested", prefix + "-header", prefix + "-application"}
		for _, f := range orderFormats {
			validated = append(validated, f.topic(prefix), f.topic(reference))
		}
		created, err := kadm.NewClient(c).CreateTopics(ctx, 1, int16(p.factor), map[string]*string{schemaCheck: new("full")}, validated...)
		return errors.Join(err, created.Error(), createTopic(ctx, c, last, 1, p.factor, nil))
	})
	for broker := 0; broker < p.factor && err == nil; broker++ {
		err = curlAt(p, broker, secureUser).await(ctx, "", "GET /topics/"+last)
	}
	return err
}

// schemaCheck is the topic config that selects the validation of values.
const schemaCheck = "millrace.value.schema.check"
