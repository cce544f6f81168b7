package simtest_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim"
	"millrace/sim/client"
)

// extremes are the least and the largest value that a numeric config accepts; nil for other kinds.
func extremes(k config.Key) map[string]string {
	accepts := func(text string) bool {
		_, err := k.Canonical(text)
		return err == nil
	}
	switch k.Kind {
	case config.Double:
		if accepts("2") {
			return map[string]string{"least": fmt.Sprint(-math.MaxFloat64), "largest": fmt.Sprint(math.MaxFloat64)}
		}
		return map[string]string{"least": "0", "largest": "1"}
	case config.Short, config.Int, config.Long:
	default:
		return nil
	}
	valid, err := strconv.ParseInt(k.Default, 10, 64)
	if err != nil {
		valid = 1000
		if !accepts("1000") {
			valid = 1
		}
	}
	edge := func(beyond int64) string {
		good := valid
		for !accepts(fmt.Sprint(beyond)) {
			middle := good/2 + beyond/2 + (good%2+beyond%2)/2
			switch {
			case middle == good || middle == beyond:
				return fmt.Sprint(good)
			case accepts(fmt.Sprint(middle)):
				good = middle
			default:
				beyond = middle
			}
		}
		return fmt.Sprint(beyond)
	}
	return map[string]string{"least": edge(math.MinInt64), "largest": edge(math.MaxInt64)}
}

// extremeFailures are the extreme values with which the workload must fail, with a part of the error: the value is refused by name, or
// it forbids what the workload does. With all other values the workload succeeds.
var extremeFailures = map[string]string{
	"backup.interval.ms largest":                        "needs remote.storage.url",
	"consumer.heartbeat.interval.ms largest":            "must be greater than",
	"consumer.session.timeout.ms least":                 "must be greater than",
	"delete.retention.ms least":                         "the tombstone is gone",
	"group.consumer.heartbeat.interval.ms largest":      "group.consumer.heartbeat.interval.ms=",
	"group.consumer.max.heartbeat.interval.ms least":    "group.consumer.max.heartbeat.interval.ms=",
	"group.consumer.max.session.timeout.ms least":       "group.consumer.max.session.timeout.ms=",
	"group.consumer.min.assignment.interval.ms largest": "group.consumer.min.assignment.interval.ms=",
	"group.consumer.min.heartbeat.interval.ms largest":  "group.consumer.min.heartbeat.interval.ms=",
	"group.consumer.min.session.timeout.ms largest":     "group.consumer.min.session.timeout.ms=",
	"group.consumer.session.timeout.ms least":           "group.consumer.session.timeout.ms=",
	"group.max.session.timeout.ms least":                "group.max.session.timeout.ms=",
	"group.min.session.timeout.ms largest":              "group.min.session.timeout.ms=",
	"group.share.heartbeat.interval.ms largest":         "group.share.heartbeat.interval.ms=",
	"group.share.max.heartbeat.interval.ms least":       "group.share.max.heartbeat.interval.ms=",
	"group.share.max.session.timeout.ms least":          "group.share.max.session.timeout.ms=",
	"group.share.min.assignment.interval.ms largest":    "group.share.min.assignment.interval.ms=",
	"group.share.min.heartbeat.interval.ms largest":     "group.share.min.heartbeat.interval.ms=",
	"group.share.min.session.timeout.ms largest":        "group.share.min.session.timeout.ms=",
	"group.share.session.timeout.ms least":              "group.share.session.timeout.ms=",
	"group.streams.heartbeat.interval.ms largest":       "group.streams.heartbeat.interval.ms=",
	"group.streams.initial.rebalance.delay.ms largest":  "got 0 active tasks",
	"group.streams.max.heartbeat.interval.ms least":     "group.streams.max.heartbeat.interval.ms=",
	"group.streams.max.session.timeout.ms least":        "group.streams.max.session.timeout.ms=",
	"group.streams.max.size least":                      "GROUP_MAX_SIZE_REACHED",
	"group.streams.min.assignment.interval.ms largest":  "group.streams.min.assignment.interval.ms=",
	"group.streams.min.heartbeat.interval.ms largest":   "group.streams.min.heartbeat.interval.ms=",
	"group.streams.min.session.timeout.ms largest":      "group.streams.min.session.timeout.ms=",
	"group.streams.num.standby.replicas largest":        "group.streams.num.standby.replicas=",
	"group.streams.session.timeout.ms least":            "group.streams.session.timeout.ms=",
	"internal.segment.bytes least":                      "RECORD_LIST_TOO_LARGE",
	"log.cleaner.delete.retention.ms least":             "the tombstone is gone",
	"log.message.timestamp.before.max.ms least":         "INVALID_TIMESTAMP",
	"max.message.bytes least":                           "MESSAGE_TOO_LARGE",
	"message.max.bytes least":                           "MESSAGE_TOO_LARGE",
	"message.timestamp.before.max.ms least":             "INVALID_TIMESTAMP",
	"millrace.share.backoff.ms largest":                 "must be less than or equal to",
	"millrace.sso.session.ms largest":                   "needs millrace.sso.issuer.url",
	"millrace.sso.session.ms least":                     "needs millrace.sso.issuer.url",
	"num.partitions largest":                            "num.partitions=",
	"offset.metadata.max.bytes least":                   "offset.metadata.max.bytes=",
	"offsets.topic.num.partitions largest":              "offsets.topic.num.partitions=",
	"replication.route.object.bytes least":              "would not pay",
	"share.heartbeat.interval.ms largest":               "must be greater than",
	"share.session.timeout.ms least":                    "must be greater than",
	"socket.request.max.bytes least":                    "no answer",
	"streams.heartbeat.interval.ms largest":             "must be greater than",
	"streams.initial.rebalance.delay.ms largest":        "got 0 active tasks",
	"streams.session.timeout.ms least":                  "must be greater than",
	"transaction.max.timeout.ms least":                  "INVALID_TRANSACTION_TIMEOUT",
	"transaction.state.log.num.partitions largest":      "transaction.state.log.num.partitions=",
}

// TestNumericConfigsAtTheirExtremes runs a workload with each numeric config of brokers, topics and groups at its least and at its
// largest value.
func TestNumericConfigsAtTheirExtremes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	each := func(scope string, keys []config.Key, run func(name, value string) error) {
		for _, k := range keys {
			if k.Name == "node.id" || k.Name == "broker.id" { // the simulated cluster assigns them
				continue
			}
			for _, end := range []string{"least", "largest"} {
				value, numeric := extremes(k)[end]
				if !numeric {
					continue
				}
				t.Run(scope+"/"+k.Name+"/"+end, func(t *testing.T) {
					err, want := run(k.Name, value), extremeFailures[k.Name+" "+end]
					if want == "" && err != nil {
						t.Errorf("%s=%s: %v", k.Name, value, err)
					}
					if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
						t.Errorf("%s=%s: got %v, want an error with %q", k.Name, value, err, want)
					}
				})
			}
		}
	}
	each("broker", config.BrokerKeys(), func(name, value string) error {
		nodes := 1
		if strings.HasPrefix(name, "broker.") || strings.HasPrefix(name, "leader.") || strings.Contains(name, "replication") {
			nodes = 3
		}
		return runConfigWorld(nodes, map[string]string{name: value}, func(x *configWorld) { x.workloadFor(name)(func() {}) })
	})
	wide := widestGroupBounds()
	altered := func(kind catalog.ResourceType, resource string) func(name, value string) error {
		return func(name, value string) error {
			if most, bounded := wide[groupBound(name, "max")]; bounded && value == fmt.Sprint(math.MaxInt32) {
				value = most
			}
			return runConfigWorld(1, wide, func(x *configWorld) { x.workloadFor(name)(func() { x.alter(kind, resource, name, value) }) })
		}
	}
	each("topic", config.TopicKeys(), altered(catalog.ResourceTopic, "t"))
	each("group", config.GroupKeys(), altered(catalog.ResourceGroup, "g"))
}

// groupBound returns the name that the broker's "min" or "max" for a group config has, if there is one.
func groupBound(name, end string) string {
	protocol, rest, _ := strings.Cut(name, ".")
	return "group." + protocol + "." + end + "." + strings.TrimPrefix(rest, "num.")
}

// widestGroupBounds returns the broker configs that restrict group configs least.
func widestGroupBounds() map[string]string {
	wide := map[string]string{}
	for _, k := range config.GroupKeys() {
		for end, extreme := range map[string]string{"min": "least", "max": "largest"} {
			if bound := config.BrokerKey(groupBound(k.Name, end)); bound != nil {
				wide[bound.Name] = extremes(*bound)[extreme]
			}
		}
	}
	return wide
}

// workloadFor returns the workload that a config affects.
func (x *configWorld) workloadFor(name string) func(configure func()) {
	switch {
	case strings.Contains(name, "share."):
		return x.shareWorkload
	case strings.Contains(name, "streams."):
		return x.streamsWorkload
	}
	return x.workload
}

// workload uses a compacted topic, both coordinators and the background tasks, and checks that nothing has expired. configure is called
// once the topic exists.
func (x *configWorld) workload(configure func()) {
	x.c.SetReplicas(int16(len(x.brokers)))
	x.must(x.createTopic("t", 1))
	x.configureTopic("cleanup.policy", "compact,delete", "min.cleanable.dirty.ratio", "0", "internal.segment.bytes", "1000")
	configure()
	x.produce(x.record("deleted", 600))
	tombstone := x.produce(x.record("deleted", -1))
	x.produce(x.record("kept", 600))
	x.must(x.eventually("commit", func() error { return x.c.CommitOffset("other", "t", 0, 1, "") }))
	x.heartbeat("a", 0)
	transactor := client.NewTransactor(x.c, client.TransactorOptions{ID: "x", Timeout: time.Minute, Patience: 10 * time.Second})
	x.must(transactor.Init())
	for range 6 {
		x.h.Clock.Sleep(time.Second)
		x.produce(x.record("kept", 600))
		x.wantNoneFenced()
	}
	x.want(x.holds(0, tombstone), "the tombstone is gone")
	offset, _, err := x.c.FetchOffset("other", "t", 0)
	x.want(err == nil && offset == 1, "the committed offset is %d (%v), want 1", offset, err)
	code, err := x.c.FetchFrom(x.c.Leader("t", 0), "t", 0, tombstone)
	x.want(err == nil && code == wire.ErrNone, "fetch: %v, %v", code, err)
}

func (x *configWorld) wantNoneFenced() {
	listed, err := client.Listed(x.c, x.listens[0])
	x.want(err == nil && len(listed) == len(x.brokers), "the unfenced brokers are %v (%v), want all %d", listed, err, len(x.brokers))
}

// TestShortSessionTimeoutFencesOnlyDeadBrokers gives a short broker.session.timeout.ms to all brokers, and to one only.
func TestShortSessionTimeoutFencesOnlyDeadBrokers(t *testing.T) {
	for _, short := range [][]int{{0, 1, 2}, {0}, {1}, {2}} {
		err := runConfigWorld(3, nil, func(x *configWorld) {
			x.config.Properties = map[string]string{"broker.session.timeout.ms": "300"}
			for _, i := range short {
				x.brokers[i].Crash(sim.Kill)
				x.boot(i)
			}
			x.h.Clock.Sleep(30 * time.Second)
			for range 100 {
				x.h.Clock.Sleep(130 * time.Millisecond)
				x.wantNoneFenced()
			}
			if len(short) == 3 {
				x.brokers[2].Crash(sim.Kill)
				x.h.Clock.Sleep(3 * time.Second)
				listed, err := client.Listed(x.c, x.listens[0])
				x.want(err == nil && len(listed) == 2, "3 s after a crash the unfenced brokers are %v (%v), want two", listed, err)
			}
		})
		if err != nil {
			t.Errorf("a short timeout on the brokers with the indexes %v: %v", short, err)
		}
	}
}

func TestRuntimeRefusals(t *testing.T) {
	err := runConfigWorld(1, map[string]string{"log.cleaner.max.compaction.lag.ms": "1000"}, func(x *configWorld) {
		for _, c := range [][3]string{
			{"log.cleaner.min.compaction.lag.ms", "2000", "max.compaction.lag.ms"},
			{"cordoned.log.dirs", "*", "millrace broker drain"},
			{"listener.name.a.ssl.keystore.password", "${file:/secrets:password}", "config.providers"},
		} {
			err := x.tryAlter(catalog.ResourceBroker, "1", c[0], c[1])
			x.want(err != nil && strings.Contains(err.Error(), c[2]), "%s=%s: got %v, want an error with %q", c[0], c[1], err, c[2])
		}
	})
	if err != nil {
		t.Error(err)
	}
}
