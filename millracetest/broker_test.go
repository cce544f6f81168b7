package millracetest

import (
	"crypto/sha256"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
)

// TestEndOfIncarnation looks at the data directory between the end of an incarnation and that of the broker, which would like to write a
// checkpoint.
func TestEndOfIncarnation(t *testing.T) {
	b := New(t)
	b.Topic("log", 2)
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("log"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.ProduceSync(t.Context(), kgo.StringRecord("kept")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b.faults.end()
	b.process.Kill()
	killed := contents(t, b.options.Dir)
	b.broker.Close()
	for name, sum := range contents(t, b.options.Dir) {
		if killed[name] != sum {
			t.Errorf("%s was written after the end", name)
		}
		delete(killed, name)
	}
	for name := range killed {
		t.Errorf("%s was removed after the end", name)
	}
	b.broker = nil
}

func contents(t *testing.T, dir string) map[string][32]byte {
	t.Helper()
	sums := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		sums[path] = sha256.Sum256(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

func TestFaults(t *testing.T) {
	b := New(t, func(o *millrace.Options) { o.Properties["num.partitions"] = "2" })
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}

	idle, err := net.Dial("tcp", b.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	b.Refuse()
	if _, err := net.Dial("tcp", b.Addr()); err == nil {
		t.Error("connected to a broker that refuses")
	}
	if err := c.Ping(t.Context()); err != nil {
		t.Errorf("refusing broke an open connection: %v", err)
	}
	b.Disconnect()
	if n, err := idle.Read(make([]byte, 1)); err == nil {
		t.Errorf("read %d bytes from a broken connection", n)
	}
	b.Kill()
	b.Kill()
	b.Start() // and still refuses
	b.Start()
	if _, err := net.Dial("tcp", b.Addr()); err == nil {
		t.Error("connected to a broker that refuses after its start")
	}
	b.Accept()
	b.Accept()

	const late = 50 * time.Millisecond
	b.Slow(late)
	began := time.Now()
	if err := c.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took < late {
		t.Errorf("a slow broker answered after %v", took)
	}
	b.Slow(0)
	b.Topic("default", 0, "cleanup.policy=compact", "segment.bytes=1048576")
}
