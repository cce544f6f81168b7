//go:build unix

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// wantPrinted runs a script, and compares the words that it prints.
func (p *procedure) wantPrinted(script, want string) {
	p.t.Helper()
	if got := strings.Join(strings.Fields(p.sh(script+" 2>/dev/null")), " "); got != want {
		p.t.Fatalf("%s\nprinted %q, want %q", script, got, want)
	}
}

// TestProcedureLostSiteAndFailback loses a primary that has records and a consumer group of which the standby knows nothing.
// After both procedures, each cluster must have every record once, and no group may have skipped one.
func TestProcedureLostSiteAndFailback(t *testing.T) {
	t.Parallel()
	const page, all = "docs/recovering.md", "millrace consume orders --from-beginning --until-end --read-committed --brokers "
	p := newProcedure(t)
	for _, site := range []string{"primary", "standby"} {
		p.address(site + ":9092")
		p.sh(fmt.Sprintf(`echo 'MILLRACE_FLAGS=--listen %[1]s:9092 --override offsets.topic.num.partitions=2' |
			ssh %[1]s 'cat >>/etc/millrace/environment && systemctl start millrace'`, site))
	}
	p.sh(`for site in primary:9092 standby:9092; do millrace cluster health --brokers $site --wait --timeout 5m; done
		millrace topic create orders --brokers primary:9092
		millrace produce orders both1 both2 --brokers primary:9092
		millrace consume orders -g shipping --from-beginning -n 1 --brokers primary:9092
		millrace mirror create dr --brokers standby:9092 --source primary:9092
		millrace mirror status dr --brokers standby:9092 --wait
		ssh standby systemctl stop millrace
		millrace produce orders lost1 lost2 --brokers primary:9092`)
	connected, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	site := &ownBroker{Listen: p.address("primary:9092")}
	site.consumeAndStay(t, 4, kgo.WithContext(connected), kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second))
	p.sh("ssh primary systemctl kill millrace")
	disconnect()
	p.sh("ssh standby systemctl start millrace; millrace cluster health --brokers standby:9092 --wait --timeout 5m")

	lost := p.blocks(page, "A site is lost", 2)
	p.run(lost[0])
	if out, err := p.try("millrace produce orders refused --brokers standby:9092"); err == nil {
		t.Fatalf("got %q after the preview, want the topic to stay read-only", out)
	}
	p.run(lost[1])
	p.sh("millrace produce orders new1 new2 new3 --brokers standby:9092")
	p.wantPrinted(all+"standby:9092", "both1 both2 new1 new2 new3")
	p.wantPrinted("millrace consume orders -g shipping -n 2 --brokers standby:9092", "both2 new1")

	p.sh("ssh primary systemctl start millrace; millrace cluster health --brokers primary:9092 --wait --timeout 5m")
	back := p.blocks(page, "Fail back", 5)
	p.run(back[0])
	p.wantPrinted(all+"primary:9092", "both1 both2 lost1 lost2")
	for _, step := range back[1:] {
		p.run(step)
	}
	for _, site := range []string{"primary:9092", "standby:9092"} {
		p.wantPrinted(all+site, "both1 both2 new1 new2 new3 lost1 lost2")
	}
	site.wantBillingAt(t, 2)
	p.wantPrinted("millrace consume orders -g shipping -n 4 --brokers primary:9092", "new2 new3 lost1 lost2")
	p.sh("millrace produce orders last --brokers primary:9092")
}
