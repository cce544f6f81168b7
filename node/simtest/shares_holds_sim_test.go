package simtest_test

import (
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim"
)

func obeysMaxHold(x *configWorld) {
	x.leaveRecordUnfinished()
	x.holdRetention()
	x.set("5000")
	x.wantHeld(true)
	x.set("0")
	x.wantHeld(false)
}

func endHold(x *configWorld) func() {
	x.holdFirstRecord()
	x.holdRetention()
	x.configureTopic(config.ShareMaxHold, "0")
	return func() { x.configureTopic(config.ShareMaxHold, "1000") }
}

// wantHeld checks whether the record of leaveRecordUnfinished outlasts its retention.
func (x *configWorld) wantHeld(want bool) {
	x.h.Clock.Sleep(time.Minute)
	got := x.holds(0, 1)
	x.want(got == want, "the unfinished record is kept: got %v, want %v", got, want)
}

// permit gives every user an operation on a topic. The topic's first ACL takes away all other operations.
func (x *configWorld) permit(topic string, to access.Operation) {
	const allow = 3
	x.createTopicACL(topic, to, allow)
}

func (x *configWorld) createTopicACL(topic string, to access.Operation, permission int8) {
	x.createACL(access.Topic, topic, to, permission)
}

func (x *configWorld) createACL(on access.Resource, name string, to access.Operation, permission int8) {
	const literal = 3
	q := wire.NewCreateAclsRequest()
	q.Creations = []wire.CreateAclsRequestAclCreation{{
		ResourceType: int8(on), ResourceName: name, ResourcePatternType: literal,
		Principal: "User:*", Host: "*", Operation: int8(to), PermissionType: permission,
	}}
	x.must(x.ask(x.c.Any(), q).(*wire.CreateAclsResponse).Results[0].ErrorCode.Err())
}

// becomeReader takes away the permission to alter a topic's configs.
func (x *configWorld) becomeReader(topic string) {
	x.permit(topic, access.Read)
	x.permit(topic, access.Write)
}

// wantHold checks how much of the hold of g applies in partition 0 of t.
func (x *configWorld) wantHold(want int64) {
	x.h.Clock.Sleep(time.Second)
	x.must(x.c.Refresh("t"))
	leader := func(payload []byte) ([]byte, error) {
		q := wire.NewDescribeLogDirsRequest()
		q.Topics, q.MillraceExplain = []wire.DescribeLogDirsRequestDescribableLogDirTopic{}, payload
		return x.ask(x.c.Leader("t", 0), q).(*wire.DescribeLogDirsResponse).MillraceExplained, nil
	}
	got, err := adminapi.CallQueueHolds.Invoke(leader, &adminapi.QueueHoldsRequest{Topic: "t"})
	x.must(err)
	x.want(len(got.Holds) == 1 && got.Holds[0].Effective == want, "got %+v, want a hold of %d bytes", got.Holds, want)
}

func (x *configWorld) subscribeTo(topic string) {
	q := wire.NewAlterShareGroupOffsetsRequest()
	q.GroupId = "g"
	q.Topics = []wire.AlterShareGroupOffsetsRequestTopic{
		{TopicName: topic, Partitions: []wire.AlterShareGroupOffsetsRequestPartition{{}}},
	}
	askCoordinator(x, q, func(a *wire.AlterShareGroupOffsetsResponse) wire.ErrorCode { return a.ErrorCode })
}

// withoutAuthorizer makes changes that record no permissions, as those of releases up to 0.6.0.
func (x *configWorld) withoutAuthorizer(change func()) {
	const name = "authorizer.class.name"
	delete(x.config.Properties, name)
	x.blackout()
	x.c.Close()
	change()
	x.config.Properties[name] = config.StandardAuthorizer
	x.blackout()
	x.c.Close()
}

func (x *configWorld) tryHold(bytes string) error {
	return x.tryAlter(catalog.ResourceGroup, "g", config.ShareRetentionHold, bytes)
}

// wantCopy rejects the first record of t, and checks whether its letter in dlq.t has a copy.
func (x *configWorld) wantCopy(want bool) {
	x.acknowledge(x.holdFirstRecord(), 0, ackReject)
	letters := x.recordsOf("dlq.t", time.Minute)
	x.want(len(letters) == 1 && (letters[0].Key != nil) == want, "got the letters %+v, want a copy: %v", letters, want)
}

func TestHoldsNeedPermission(t *testing.T) {
	const denied = wire.ErrTopicAuthorizationFailed
	for _, c := range []struct {
		name string
		run  func(*configWorld)
	}{
		{"a reader is refused", func(x *configWorld) {
			x.leaveRecordUnfinished()
			x.becomeReader("t")
			x.wantCode("a reader's hold", x.tryHold("1000000"), denied)
			x.wantHeld(false)
		}},
		{"a reader's hold is ignored in a later topic", func(x *configWorld) {
			x.configureTopic("segment.ms", "1000", "retention.ms", "30000")
			x.becomeReader("t")
			x.holdRetention()
			x.acknowledge(x.holdFirstRecord(), 0, ackAccept)
			x.produce(x.record("job", 1))
			x.wantHold(0)
			x.wantHeld(false)
		}},
		{"a permitted hold outlasts the permission", func(x *configWorld) {
			x.leaveRecordUnfinished()
			x.holdRetention()
			x.becomeReader("t")
			x.must(x.tryHold("1000000"))
			x.wantCode("raising it", x.tryHold("1000001"), denied)
			x.must(x.tryHold("5000"))
			x.wantHold(5000)
			x.wantHeld(true)
		}},
		{"the topic's maximum permits a hold", func(x *configWorld) {
			x.leaveRecordUnfinished()
			x.configureTopic(config.ShareMaxHold, "5000")
			x.becomeReader("t")
			x.holdRetention()
			x.wantHold(5000)
			x.wantHeld(true)
		}},
		{"a permission on one topic does not cover the next", func(x *configWorld) {
			x.must(x.createTopic("own", 1))
			x.holdRetention()
			x.subscribeTo("own")
			x.becomeReader("t")
			x.holdFirstRecord()
			x.wantHold(0)
		}},
		{"an older hold keeps working", func(x *configWorld) {
			x.leaveRecordUnfinished()
			x.withoutAuthorizer(x.holdRetention)
			x.becomeReader("t")
			x.wantHeld(true)
			x.must(x.tryHold("5000"))
			x.wantHeld(true)
		}},
		{"older copies do not cover a later topic", func(x *configWorld) {
			x.createDeadLetterTopic("dlq.t")
			x.withoutAuthorizer(func() {
				x.configureGroup(config.DeadLetterTopic, "dlq.t", config.DeadLetterCopies, "true")
				x.subscribeTo("u")
			})
			x.permit("dlq.t", access.Read)
			x.wantCopy(false)
		}},
		{"older copies keep working", func(x *configWorld) {
			x.createDeadLetterTopic("dlq.t")
			x.withoutAuthorizer(func() {
				x.configureGroup(config.DeadLetterTopic, "dlq.t", config.DeadLetterCopies, "true")
				x.subscribeTo("t")
			})
			x.permit("dlq.t", access.Read)
			x.wantCopy(true)
		}},
		{"an older hold does not cover a later topic", func(x *configWorld) {
			x.withoutAuthorizer(func() {
				x.holdRetention()
				x.subscribeTo("u")
			})
			x.becomeReader("t")
			x.holdFirstRecord()
			x.wantHold(0)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			properties := map[string]string{
				"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
			}
			err := runConfigWorldAt(level.Newest, 3, properties, func(x *configWorld) {
				x.c.SetReplicas(3)
				x.must(x.createTopic("t", 1))
				x.must(x.createTopic("u", 1))
				x.produce(x.record("first", 1))
				c.run(x)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// denyCopies leaves the group with a topic that the setter of its copies could not read at the subscription, nor now.
func denyCopies(x *configWorld) func() {
	const deny = 2
	x.createDeadLetterTopic("dlq.t")
	x.configureGroup(config.DeadLetterTopic, "dlq.t", config.DeadLetterCopies, "true")
	x.configureGroup("share.auto.offset.reset", "earliest")
	x.permit("t", access.Write)
	m := x.newShareMember("a")
	x.must(m.heartbeat(0))
	x.permit("t", access.Read)
	x.must(m.gets(1, time.Second, "0-0:1"))
	x.acknowledge(m, 0, ackAccept)
	x.createTopicACL("t", access.Read, deny)
	return func() { x.configureGroup(config.DeadLetterCopies, "false") }
}

func TestARestoreKeepsThePermissionsOfHolds(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*configWorld)
		want    int64
	}{
		{"ignored", func(x *configWorld) { x.becomeReader("t") }, 0},
		{"permitted", func(*configWorld) {}, 1000000},
		{"from an older backup", func(x *configWorld) {
			x.withoutAuthorizer(func() {
				x.holdRetention()
				x.subscribeTo("t")
			})
			x.becomeReader("t")
		}, 1000000},
	} {
		properties := map[string]string{
			"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
			config.RemoteURL: "s3://simulated",
		}
		err := runConfigWorldAt(level.Newest, 1, properties, func(x *configWorld) {
			x.must(x.createTopic("t", 1))
			x.produce(x.record("first", 1))
			c.prepare(x)
			x.holdRetention()
			x.holdFirstRecord()
			x.wantHold(c.want)
			x.backUp()
			x.brokers[0].Crash(sim.Power)
			x.brokers[0].ReplaceDisk()
			x.boot(0)
			x.must(awaitBackupJob(x, adminapi.CallBackupRestore, &adminapi.RestoreRequest{Job: x.newJob()}))
			x.wantHold(c.want)
		})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
