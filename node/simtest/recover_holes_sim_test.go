package simtest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/sim"
)

// corruptSurvivor creates two partitions on some brokers, and stops all but broker 1, where offset 1 of t-0 is corrupt.
// With three replicas, nothing has read it yet.
func (x *configWorld) corruptSurvivor(replicas ...int32) {
	x.must(x.awaitBrokers())
	create := wire.NewCreateTopicsRequest()
	create.Topics = []wire.CreateTopicsRequestCreatableTopic{{Name: "t", NumPartitions: -1, ReplicationFactor: -1,
		Assignments: []wire.CreateTopicsRequestCreatableReplicaAssignment{
			{BrokerIds: replicas}, {PartitionIndex: 1, BrokerIds: replicas},
		}}}
	x.must(x.ask(x.listens[0], create).(*wire.CreateTopicsResponse).Topics[0].ErrorCode.Err())
	x.configureTopic("segment.ms", "1000")
	x.produceTo(1, x.record("intact", 1))
	for _, key := range []string{"before", "corrupt", "after", "last"} {
		x.produce(x.record(key, 1))
		x.h.Clock.Sleep(3 * time.Second)
	}
	for _, id := range replicas[1:] {
		x.brokers[id-1].Crash(sim.Power)
	}
	x.h.Clock.Sleep(30 * time.Second)
	stopped := false // a shutdown writes all records to their segments
	x.brokers[0].Go("stop", func() { stopped = x.started[0].Stop() == nil })
	x.await("the broker has stopped", func() bool { return stopped })
	x.brokers[0].Crash(sim.Power)
	isSegment := func(path string) bool { return strings.HasSuffix(path, ".log") }
	x.want(x.brokers[0].FlipValue([]byte("corrupt"), isSegment), "got no segment with the record, want one")
	if len(replicas) == 2 { // an in-sync replica of a pair resumes by itself, unless a scrub finds the corruption first
		x.config.ScrubInterval = 10 * time.Second
	}
	x.boot(0)
	x.h.Clock.Sleep(time.Minute)
}

// previewRecovery returns the entries of a dry run of `recover partitions`, each with the offsets that it gives up.
func (x *configWorld) previewRecovery(lost ...int32) (entries []string) {
	q := wire.NewElectLeadersRequest()
	q.MillraceRecover, _ = json.Marshal(adminapi.RecoveryRequest{Lost: lost, Offsets: true, Verify: true})
	var result adminapi.RecoveryResult
	x.must(json.Unmarshal(x.ask(x.listens[0], q).(*wire.ElectLeadersResponse).MillraceTold, &result))
	for _, s := range result.Shards {
		x.want(s.Verified, "got %v unverified, want them verified", s.Partitions)
		losses, _ := json.Marshal(s.Losses)
		entries = append(entries, fmt.Sprint(s.Partitions, " clean=", s.Clean, " ", s.LostFrom, " ", string(losses)))
	}
	return entries
}

func TestRecoveryReportsOnlyWhatTheSurvivorLacks(t *testing.T) {
	const hole = `"holes":[{"startOffset":1,"endOffset":2}]`
	for _, c := range []struct {
		replicas []int32
		want     string
	}{
		{[]int32{1, 4}, `[t-0] clean=false [1] [{` + hole + `}]; [t-1] clean=true [] null`},
		{[]int32{1, 4, 5}, `[t-0 t-1] clean=false [1 1] [{` + hole + `,"from":4},{"from":1}]`},
	} {
		err := runConfigWorldAt(level.Newest, 5, map[string]string{"balance.enable": "false"}, func(x *configWorld) {
			x.corruptSurvivor(c.replicas...)
			got := strings.Join(x.previewRecovery(c.replicas[1:]...), "; ")
			x.want(got == c.want, "got %s, want %s", got, c.want)
		})
		if err != nil {
			t.Errorf("replicas %v: %v", c.replicas, err)
		}
	}
}
