package simtest_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim/client"
)

// admin is the adminapi.Transport to the broker.
func (x *configWorld) admin(payload []byte) ([]byte, error) {
	q := wire.NewDescribeLogDirsRequest()
	q.Topics, q.MillraceExplain = []wire.DescribeLogDirsRequestDescribableLogDirTopic{}, payload
	return x.ask(x.c.Any(), q).(*wire.DescribeLogDirsResponse).MillraceExplained, nil
}

func (x *configWorld) backUp() {
	q := &adminapi.BackupRequest{Token: fmt.Sprint(x.h.Clock.Now())}
	x.await("the backup ends", func() bool {
		r, err := adminapi.CallBackupCreate.Invoke(x.admin, q)
		x.must(err)
		return !r.Running
	})
}

func (x *configWorld) objects(prefix string) []host.Object {
	page, err := x.bucket.List(prefix, "", 0)
	x.must(err)
	return page
}

// objectsChange checks that the number of objects with a prefix changes only when the config is set.
func (x *configWorld) objectsChange(value, prefix string, before, after int) {
	x.h.Clock.Sleep(time.Minute)
	x.want(len(x.objects(prefix)) == before, "before the change: got %v, want %d objects", x.objects(prefix), before)
	x.set(value)
	x.await("the objects change", func() bool { return len(x.objects(prefix)) == after })
}

func obeysBackupInterval(x *configWorld) {
	x.objectsChange("100000", "backups/", 0, 1)
	x.h.Clock.Sleep(250 * time.Second)
	x.want(len(x.objects("backups/")) == 3, "got %v, want three backups", x.objects("backups/"))
}

func prunesAfter(value, otherName, otherValue string) func(*configWorld) {
	return func(x *configWorld) {
		x.alter(catalog.ResourceBroker, "", otherName, otherValue)
		x.backUp()
		x.backUp()
		x.objectsChange(value, "deleted-backups/", 0, 1)
	}
}

func obeysBackupMaxAge(x *configWorld) {
	overdue := func() bool {
		r, err := adminapi.CallRemoteStatus.Invoke(x.admin, &adminapi.RemoteStatusRequest{})
		x.must(err)
		return strings.Contains(fmt.Sprint(r.Warnings), "overdue")
	}
	x.backUp()
	x.set("10000")
	x.want(!overdue(), "got an overdue backup at once, want that after 10s")
	x.await("the backup is overdue", overdue)
}

func obeysBackupVerify(x *configWorld) {
	x.backUp()
	prefix := remote.TopicDir(remote.Copies, x.c.Topic("t").ID)
	o := x.objects(prefix)[0]
	data := make([]byte, o.Size)
	_, err := x.bucket.Get(o.Name, 0, data, 0)
	data[0] ^= 1
	x.must(errors.Join(err, x.bucket.Put(o.Name, data, false, 0)))
	for i, verify := range []string{"false", "true"} {
		x.set(verify)
		x.backUp()
		x.want(len(x.objects(prefix)) == i+1, "with %s: got %v, want %d copies", verify, x.objects(prefix), i+1)
	}
}

func obeysRetentionPause(x *configWorld) {
	x.set("true")
	x.configureTopic("retention.ms", "1000")
	x.advancesAfter("false", client.Earliest, 0)
}

func obeysGrace(x *configWorld) {
	x.tier("local.retention.bytes", "0")
	x.offload(1)
	prefix := remote.TopicDir(remote.Topics, x.c.Topic("t").ID)
	count := len(x.objects(prefix))
	x.must(x.c.DeleteTopic("t"))
	x.objectsChange("0", prefix, count, 0)
}
