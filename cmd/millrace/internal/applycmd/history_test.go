package applycmd

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"millrace/internal/client/admin"
	"millrace/internal/client/apply"
)

// thing is an item that histories declare, with the requests that create and delete it. Its name in the cluster is its key in things.
type thing struct {
	yaml           string
	create, delete kmsg.Key
}

var things = map[string]thing{
	"acl1":   {"acls: [{principal: 'User:acl1', allow: read, resource: t}]", kmsg.CreateACLs, kmsg.DeleteACLs},
	"acl2":   {"acls: [{principal: 'User:acl2', allow: read, resource: t}]", kmsg.CreateACLs, kmsg.DeleteACLs},
	"topic":  {"topics: {topic: {partitions: 1}}", kmsg.CreateTopics, kmsg.DeleteTopics},
	"user":   {"users: {user: {password: {file: password}, mechanisms: SCRAM-SHA-256}}", kmsg.AlterUserSCRAMCredentials, kmsg.AlterUserSCRAMCredentials},
	"quota":  {"quotas: [{clientId: quota, producer_byte_rate: 1000}]", kmsg.AlterClientQuotas, kmsg.AlterClientQuotas},
	"broker": {"brokers: {1: {log.cleaner.threads: 2}}", kmsg.IncrementalAlterConfigs, kmsg.IncrementalAlterConfigs},
}

func thingOf(id apply.ID) string {
	if _, principal, isACL := strings.Cut(id.Name, "User:"); isACL {
		return principal[:len("acl1")]
	}
	return id.Kind
}

// killer ends a client, as a kill would, before one of its writing requests.
type killer struct {
	sync.Mutex
	// armed is false until the plan is made, whose validations look like writes.
	armed   bool
	allowed int
	sent    []kmsg.Key
	killed  bool
}

type killedConn struct {
	net.Conn
	*killer
}

func (c killedConn) Write(request []byte) (int, error) {
	c.Lock()
	defer c.Unlock()
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	writes := key == kmsg.Produce
	for _, th := range things {
		writes = writes || key == th.create || key == th.delete
	}
	counts := writes && c.armed
	c.killed = c.killed || (counts && len(c.sent) == c.allowed)
	if c.killed {
		return 0, &admin.Error{Message: "killed"} // an error of this type is not retried
	}
	if counts {
		c.sent = append(c.sent, key)
	}
	return c.Conn.Write(request)
}

// outcome reports whether a request was sent, and whether the run went on to record that.
func (k *killer) outcome(key kmsg.Key) (sent, recorded bool) {
	i := slices.Index(k.sent, key)
	return i >= 0, i >= 0 && i < len(k.sent)-1
}

// history drives a broker and the model with the same steps.
type history struct {
	model
	c     target
	admin *kadm.Client
	files declarations
}

func must[T any](result T, err error) T {
	if err != nil {
		panic(err) // rapid reports it with the history
	}
	return result
}

// set changes the cluster as another client would.
func (h *history) set(name string, exists bool) {
	ctx := h.c.t.Context()
	acl := kadm.NewACLs().Allow("User:" + name).AllowHosts("*").Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	switch {
	case shareable(name) && exists:
		must(h.admin.CreateACLs(ctx, acl))
	case shareable(name):
		must(h.admin.DeleteACLs(ctx, acl))
	case name == "topic" && exists:
		must(h.admin.CreateTopic(ctx, 1, 1, nil, name))
	case name == "topic":
		must(h.admin.DeleteTopic(ctx, name))
	case name == "user" && exists:
		must(h.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "other"}}))
	case name == "user":
		must(h.admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha256}}, nil))
	case name == "quota":
		ops := []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 2000, Remove: !exists}}
		must(h.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &name}}, Ops: ops}}))
	case exists:
		must(h.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.cleaner.threads", Value: new("2")}}, 1))
	default:
		must(h.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.cleaner.threads", Op: kadm.DeleteConfig}}, 1))
	}
	delete(h.cluster, name)
	if exists {
		h.create(name)
	}
}

// present reads the cluster without package apply.
func (h *history) present() (names []string) {
	ctx := h.c.t.Context()
	all := kadm.NewACLs().Allow().AllowHosts().Topics().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny)
	for _, acl := range must(h.admin.DescribeACLs(ctx, all))[0].Described {
		names = append(names, strings.TrimPrefix(acl.Principal, "User:"))
	}
	overridden := func(c kadm.Config) bool { return c.Source == kmsg.ConfigSourceDynamicBrokerConfig }
	for name, exists := range map[string]bool{
		"topic":  must(h.admin.DescribeTopicConfigs(ctx, "topic"))[0].Err == nil,
		"user":   len(must(h.admin.DescribeUserSCRAMs(ctx))) > 0,
		"quota":  len(must(h.admin.DescribeClientQuotas(ctx, false, nil))) > 0,
		"broker": slices.ContainsFunc(must(h.admin.DescribeBrokerConfigs(ctx, 1))[0].Configs, overridden),
	} {
		if exists {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (h *history) plan(cluster *apply.Cluster, files declarations, o apply.Options) (*apply.Plan, error) {
	var paths []string
	for _, owner := range slices.Sorted(maps.Keys(files)) {
		text := "owner: " + owner
		for _, name := range slices.Sorted(maps.Keys(files[owner])) {
			text += "\n---\n" + things[name].yaml
		}
		paths = append(paths, h.c.write(owner+".yaml", text+"\n...\n"))
	}
	spec, err := apply.Load(paths, nil)
	if err != nil {
		return nil, err
	}
	o.AllowDataLoss, o.DeferSecrets = []string{"topic"}, true // hashes are slow, and do not affect ownership
	return cluster.Plan(h.c.t.Context(), spec, o)
}

func checkPlan(t *rapid.T, plan *apply.Plan, want prediction) {
	remaining := map[tieKey]bool{}
	for _, kept := range plan.Remaining() {
		remaining[tieKey{kept.Owner, thingOf(kept.ID)}] = true
	}
	changes := map[string]map[string]string{apply.Create: {}, apply.Update: {}, apply.Delete: {}}
	for _, ch := range plan.Changes {
		changes[ch.Action][thingOf(ch.ID)] = ch.Owner
	}
	const format = "creations %v, deletions %v and remaining %v"
	got := fmt.Sprintf(format, changes[apply.Create], changes[apply.Delete], remaining)
	if wanted := fmt.Sprintf(format, want.creates, want.deletes, want.remaining); got != wanted {
		t.Fatalf("got %s, want %s", got, wanted)
	}
	if strings.Contains(verdict(plan), "matches") != (len(want.remaining) == 0) {
		t.Fatalf("got %q with %v remaining, want a match exactly if nothing remains", verdict(plan), want.remaining)
	}
}

// run applies files, and is killed after a number of writes. 0 is a dry run, and -1 a complete one.
func (h *history) run(t *rapid.T, files declarations, o apply.Options, writes int) {
	k := &killer{allowed: writes}
	cluster := h.c.through(func(conn net.Conn) net.Conn { return killedConn{conn, k} })
	defer cluster.Admin.Kafka.Close()
	o.DryRun = writes == 0
	want := h.predict(files, o)
	plan, err := h.plan(cluster, files, o)
	if (err != nil) != want.refused {
		t.Fatalf("got %v, want a refusal: %v", err, want.refused)
	}
	if err != nil {
		return
	}
	checkPlan(t, plan, want)
	if o.DryRun {
		return
	}
	k.Lock()
	k.armed = true
	k.Unlock()
	err = cluster.Apply(h.c.t.Context(), plan)
	k.Lock()
	defer k.Unlock()
	if (err != nil) != k.killed {
		t.Fatalf("got %v, want a failure: %v", err, k.killed)
	}
	h.advance(files, want, k)
}

// advance takes the model as far as the run has come.
func (h *history) advance(files declarations, want prediction, k *killer) {
	h.ties = want.ties
	for name, owner := range want.creates {
		sent, recorded := k.outcome(things[name].create)
		if sent || !k.killed {
			h.create(name)
		}
		if recorded {
			h.ties[tieKey{owner, name}] = tie{declares: true, owns: true, incarnation: h.cluster[name]}
		}
	}
	// After the record of the last change, the next write follows the reading back.
	n := len(k.sent)
	readBack := !k.killed || (n >= 2 && k.sent[n-2] == kmsg.Produce && k.sent[n-1] == kmsg.Produce)
	for name, owner := range want.deletes {
		sent, recorded := k.outcome(things[name].delete)
		if recorded {
			h.ties[tieKey{owner, name}] = tie{incarnation: h.cluster[name]}
		}
		if sent || !k.killed {
			delete(h.cluster, name)
		}
		if readBack {
			maps.DeleteFunc(h.ties, func(key tieKey, _ tie) bool { return key.thing == name && files[key.owner] != nil })
		}
	}
}

func (h *history) step(t *rapid.T, names []string) {
	some := rapid.SliceOfN(rapid.SampledFrom(names), 0, 2)
	if rapid.IntRange(0, 2).Draw(t, "outside") == 0 {
		for _, name := range some.Draw(t, "created or deleted") {
			h.set(name, h.cluster[name] == 0)
		}
	}
	if h.cluster["topic"] != 0 && rapid.IntRange(0, 2).Draw(t, "topic created again") == 0 {
		h.set("topic", false)
		h.set("topic", true)
	}
	files := declarations{}
	for _, owner := range rapid.SliceOfNDistinct(rapid.SampledFrom(modelOwners), 1, 2, rapid.ID).Draw(t, "owners") {
		if h.files[owner] == nil || rapid.IntRange(0, 2).Draw(t, "edit") < 2 {
			h.files[owner] = map[string]bool{}
			for _, name := range some.Draw(t, "declared") {
				h.files[owner][name] = true
			}
		}
		files[owner] = h.files[owner]
	}
	flags := rapid.SampledFrom([]string{"prune", "", "prune adopt", "adopt", "release"}).Draw(t, "flags")
	o := apply.Options{Prune: strings.Contains(flags, "prune"), Adopt: strings.Contains(flags, "adopt"), Release: flags == "release"}
	h.run(t, files, o, rapid.SampledFrom([]int{-1, -1, 2, 0, 1, 3, 4, 5}).Draw(t, "writes"))
	if got, want := h.present(), slices.Sorted(maps.Keys(h.cluster)); !slices.Equal(got, want) {
		t.Fatalf("got the cluster %v, want %v", got, want)
	}
}

func TestHistoriesFollowTheModel(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	c.write("password", "secret")
	client := c.direct().Admin.Admin
	rapid.Check(t, func(t *rapid.T) {
		h := &history{model{cluster: map[string]int{}, ties: map[tieKey]tie{}}, c, client, declarations{}}
		for _, name := range h.present() {
			h.set(name, false)
		}
		must(client.DeleteTopics(t.Context(), apply.LedgerTopic))
		deletable := map[string]*string{"cleanup.policy": new("compact"), "millrace.deletion.protection": new("false")}
		must(client.CreateTopic(t.Context(), 1, 1, deletable, apply.LedgerTopic))
		// With few things in a history, its steps meet on the same ones.
		names := rapid.SliceOfNDistinct(rapid.SampledFrom(slices.Sorted(maps.Keys(things))), 2, 3, rapid.ID).Draw(t, "things")
		for range 10 {
			h.step(t, names)
		}
		h.run(t, declarations{"a": {}, "b": {}, "c": {}}, apply.Options{Prune: true}, 0)
	})
}
