package webtest

import (
	"cmp"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace"
	"millrace/net/ports"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/login"
)

// Admin is the super user of a secured cluster.
const Admin = "admin"

// Password returns the password of a user.
func Password(user string) string { return user + "-secret" }

// Options configure a cluster. The zero value is one broker without authentication.
type Options struct {
	// Brokers is 1 or 3.
	Brokers int
	// Secured gives the cluster a SCRAM listener, an authorizer, and the super user Admin.
	Secured bool
	// Properties are further broker configs.
	Properties map[string]string
	// Change, if not nil, modifies the options of each broker.
	Change func(*millrace.Options)
}

// Cluster is a running cluster, which stops when the test ends.
type Cluster struct {
	// Brokers has the broker with id i+1 at index i, or nil after Stop.
	Brokers []*millrace.Broker

	t       testing.TB
	secured bool
	options []millrace.Options
	admin   *kadm.Client

	mu    sync.Mutex
	audit []node.AuditLine
}

// Start starts a cluster.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	n := cmp.Or(o.Brokers, 1)
	c := &Cluster{Brokers: make([]*millrace.Broker, n), t: t, secured: o.Secured}
	at := ports.For(t, 2*n)
	var peers []millrace.Peer
	for i := range n {
		peers = append(peers, millrace.Peer{Node: int32(i + 1), Addr: at[n+i]})
	}
	for i := range n {
		b := c.brokerOptions(int32(i+1), at[i])
		if n > 1 {
			b.Peers, b.Secret = peers, []byte("secret of the test cluster")
		}
		maps.Copy(b.Properties, o.Properties)
		if o.Change != nil {
			o.Change(&b)
		}
		c.options = append(c.options, b)
	}
	t.Cleanup(func() { c.each(func(i int) error { return c.stop(i, (*millrace.Broker).Close) }) })
	c.each(c.start)
	c.await("all brokers to register", func(image *catalog.Image) bool {
		serving := 0
		for _, b := range image.Brokers.All {
			if !b.Fenced {
				serving++
			}
		}
		return serving == n
	})
	return c
}

func (c *Cluster) brokerOptions(id int32, listen string) millrace.Options {
	o := millrace.Options{
		Dir: c.t.TempDir(), NodeID: id, Listen: listen, HTTP: millrace.HTTP{Listen: "127.0.0.1:0"},
		Log:        slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
		Properties: map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"},
	}
	if c.secured {
		o.Listen = ""
		maps.Copy(o.Properties, map[string]string{
			"listeners": "SASL_PLAINTEXT://" + listen, "sasl.enabled.mechanisms": login.SCRAMSHA256, "connection.failed.authentication.delay.ms": "0",
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:" + Admin,
		})
	}
	return o
}

func (c *Cluster) start(i int) (err error) {
	o := c.options[i]
	var users []catalog.User
	if c.secured {
		credential, err := login.NewCredential(catalog.SCRAMSHA256, Password(Admin), []byte("salt of the administrator"), login.LeastIterations)
		if err != nil {
			return err
		}
		users = []catalog.User{{Name: Admin, Credentials: []catalog.Credential{credential}}}
	}
	o.Tune = func(config *node.Config, h *host.Host) {
		config.WALFileBytes, config.WALFirstBytes, config.WALMaxBytes = 4<<20, 256<<10, 64<<20
		config.ReserveHigh, config.ReserveLow = 64<<20, 32<<20 // the disks of build machines are often nearly full
		config.Users, config.Audit = users, c.record
		if tune := c.options[i].Tune; tune != nil {
			tune(config, h)
		}
	}
	c.Brokers[i], err = millrace.Start(c.t.Context(), o)
	return err
}

func (c *Cluster) stop(i int, how func(*millrace.Broker) error) error {
	b := c.Brokers[i]
	c.Brokers[i] = nil
	if b == nil {
		return nil
	}
	return how(b)
}

// each runs a step for all brokers at once, since they wait for each other.
func (c *Cluster) each(step func(i int) error) {
	c.t.Helper()
	errs := make([]error, len(c.Brokers))
	var wait sync.WaitGroup
	for i := range c.Brokers {
		wait.Go(func() { errs[i] = step(i) })
	}
	wait.Wait()
	c.check("start or stop the brokers", errors.Join(errs...))
}

func (c *Cluster) check(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

// Stop stops the broker at an index gracefully.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	c.check("stop a broker", c.stop(i, (*millrace.Broker).Stop))
}

// Restart starts the broker at an index again with its data, after stopping it if it runs. Its URL changes.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.Stop(i)
	c.check("restart a broker", c.start(i))
}

// URL returns the base URL of the broker at an index.
func (c *Cluster) URL(i int) string { return c.Brokers[i].HTTPURL() }

// Kafka returns a client of the Kafka listeners, as Admin if the cluster is secured. It closes when the test ends.
func (c *Cluster) Kafka(options ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	var seeds []string
	for _, b := range c.Brokers {
		if b != nil {
			seeds = append(seeds, b.Addr())
		}
	}
	all := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.ProducerLinger(0), kgo.MetadataMinAge(20 * time.Millisecond), kgo.DisableClientMetrics(),
		kgo.RetryBackoffFn(func(failures int) time.Duration { return time.Duration(failures+1) * 20 * time.Millisecond })}
	if c.secured {
		all = append(all, kgo.SASL(scram.Auth{User: Admin, Pass: Password(Admin)}.AsSha256Mechanism()))
	}
	client, err := kgo.NewClient(append(all, options...)...)
	c.check("create a Kafka client", err)
	c.t.Cleanup(client.Close)
	return client
}

// Kadm returns an administrative client around Kafka.
func (c *Cluster) Kadm() *kadm.Client {
	if c.admin == nil {
		c.admin = kadm.NewClient(c.Kafka())
	}
	return c.admin
}

// Eventually fails the test unless a condition comes to hold.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// await waits until a condition holds for the metadata of every running broker.
func (c *Cluster) await(what string, holds func(*catalog.Image) bool) {
	c.t.Helper()
	Eventually(c.t, what, func() bool {
		return !slices.ContainsFunc(c.Brokers, func(b *millrace.Broker) bool {
			return b != nil && !holds(b.Node().Gateway().Metadata().(*catalog.Image))
		})
	})
}

// Topic creates a topic. Configs are pairs of a name and a value.
func (c *Cluster) Topic(name string, partitions int32, configs ...string) {
	c.t.Helper()
	topic := millrace.Topic{Name: name, Partitions: partitions, Configs: map[string]string{}}
	for pair := range slices.Chunk(configs, 2) {
		topic.Configs[pair[0]] = pair[1]
	}
	running := c.Brokers[slices.IndexFunc(c.Brokers, func(b *millrace.Broker) bool { return b != nil })]
	c.check("create topic "+name, running.CreateTopic(topic))
	c.await("topic "+name, func(image *catalog.Image) bool {
		_, ok := image.Topic(name)
		return ok
	})
}

// ConfigureGroup sets group configs, given as NAME=VALUE.
func (c *Cluster) ConfigureGroup(group string, configs ...string) {
	c.t.Helper()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for _, text := range configs {
		name, value, _ := strings.Cut(text, "=")
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
		resource.Configs = append(resource.Configs, config)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	response, err := request.RequestWith(c.t.Context(), c.Kafka())
	c.check("configure group "+group, err)
	c.check("configure group "+group, kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

// User creates a user without permissions, and returns its client.
func (c *Cluster) User(name string) Client {
	c.t.Helper()
	c.alterUser(nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: login.LeastIterations, Password: Password(name)}})
	c.await("user "+name, func(image *catalog.Image) bool {
		_, ok := image.User(name)
		return ok
	})
	return c.As(name, Password(name))
}

// DeleteUser deletes a user.
func (c *Cluster) DeleteUser(name string) {
	c.t.Helper()
	c.alterUser([]kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha256}}, nil)
	c.await("the deletion of user "+name, func(image *catalog.Image) bool {
		_, ok := image.User(name)
		return !ok
	})
}

func (c *Cluster) alterUser(remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) {
	c.t.Helper()
	results, err := c.Kadm().AlterUserSCRAMs(c.t.Context(), remove, set)
	c.check("change a user", errors.Join(err, results.Error()))
}

// Allow adds an ACL for a user from any host. The name of the cluster resource is "kafka-cluster".
func (c *Cluster) Allow(user string, to kmsg.ACLOperation, on kmsg.ACLResourceType, name string) {
	c.t.Helper()
	request := kmsg.NewPtrCreateACLsRequest()
	request.Creations = []kmsg.CreateACLsRequestCreation{{ResourceType: on, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + user, Host: "*", Operation: to, PermissionType: kmsg.ACLPermissionTypeAllow}}
	response, err := request.RequestWith(c.t.Context(), c.Kafka())
	c.check("create an ACL", err)
	c.check("create an ACL", kerr.ErrorForCode(response.Results[0].ErrorCode))
	most := 0
	c.await("the ACL", func(image *catalog.Image) bool {
		most = max(most, image.ACLs.Len())
		return true
	})
	c.await("the ACL", func(image *catalog.Image) bool { return image.ACLs.Len() >= most })
}

func (c *Cluster) record(text []byte) {
	var line node.AuditLine
	if err := json.Unmarshal(text, &line); err != nil {
		c.t.Errorf("audit line %q: %v", text, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.audit = append(c.audit, line)
}

// Audit returns the audit lines of all brokers so far. They are written after the response: see AwaitAudit.
func (c *Cluster) Audit() []node.AuditLine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.audit)
}

// AwaitAudit returns the first audit line with an event ("changed", "refused", "authentication-failed"), a principal and a resource.
func (c *Cluster) AwaitAudit(event, principal, resource string) (found node.AuditLine) {
	c.t.Helper()
	Eventually(c.t, "an audit line: "+event+" "+principal+" "+resource, func() bool {
		return slices.ContainsFunc(c.Audit(), func(l node.AuditLine) bool {
			found = l
			return l.Event == event && l.User == principal && l.Resource == resource
		})
	})
	return found
}
