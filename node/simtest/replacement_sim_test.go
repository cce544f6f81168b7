package simtest_test

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim"
)

// startOnUnmountedVolume gives a broker with automatic replacement an empty directory. The action is to mount its volume.
func startOnUnmountedVolume(x *configWorld) func() {
	// The offsets topic of this cluster has one replica, which would be a second reason to wait.
	offsets, _ := node.Newest(x.started[0]).Topic("__consumer_offsets")
	i := 2
	if offsets.Partitions[0].Replicas[0] == 3 {
		i = 1
	}
	unmounted, blocked := "no volume is mounted at /data", ""
	x.config.Properties = maps.Clone(x.config.Properties)
	x.config.Properties[config.AutoReplace], x.config.Properties[config.AutoReplaceDelay] = "true", "10000"
	x.config.ClusterID, x.config.Pinned = node.Newest(x.started[0]).ClusterID, true
	x.config.CheckMounts = func() (string, error) { return unmounted, nil }
	x.config.Blocked = func(reason string) { blocked = reason }
	x.brokers[i].Crash(sim.Power)
	x.brokers[i].ReplaceDisk()
	x.boot(i)
	x.h.Clock.Sleep(time.Minute)
	return func() {
		p := x.awaitProblem(health.ReplacementWaiting)
		x.want(p.Cause == unmounted && health.IsAbout(p, int32(i+1)), "got %+v, want broker %d and the cause %q", p, i+1, unmounted)
		x.want(strings.Contains(blocked, unmounted), "got the reason %q for /readyz, want %q in it", blocked, unmounted)
		unmounted = ""
	}
}

func TestAutomaticReplacementIsRefusedWhereItCannotWork(t *testing.T) {
	for want, change := range map[string]func(*node.Config){
		"--cluster-id": func(c *node.Config) { c.ClusterID, c.Pinned = "", false },
		"--peers":      func(c *node.Config) { c.Join = nil },
		"--node-id":    func(c *node.Config) { c.NodeID = 0 },
		"Linux":        func(c *node.Config) { c.CheckMounts = nil },
	} {
		c := node.Config{
			NodeID: 2, ClusterID: "c", Pinned: true, Properties: map[string]string{config.AutoReplace: "true"},
			Join:        func() ([]node.Peer, error) { return nil, errors.New("the configuration was accepted") },
			CheckMounts: func() (string, error) { return "", nil },
		}
		change(&c)
		w := sim.New(1, sim.Options{Limit: time.Minute})
		n := w.AddNode("n")
		var got error
		n.Boot(func(h host.Host) {
			_, got = node.Start(h, c)
			w.Stop()
		})
		if err := w.Run(); err != nil {
			t.Error(err)
		}
		if !errors.Is(got, node.ErrConfig) || !strings.Contains(got.Error(), want) || len(n.Files()) > 0 {
			t.Errorf("got %v and the files %v, want a configuration error that names %s, and no files", got, n.Files(), want)
		}
		w.Close()
	}
}
