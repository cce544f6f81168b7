package console

import (
	"crypto/rand"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (u tour) overview() {
	u.reloadUntil("Healthy", "3 of 3", "Throughput", "Produce latency", "Disk used", "Consumer lag", "analytics 300", "!No data")
	u.audit("overview")
	const background = "getComputedStyle(document.body).backgroundColor"
	before, err := evaluate[string](u.browser, background)
	must(u.t, err)
	u.click("Switch between light and dark")
	u.open("")
	u.until(background + " !== '" + before + "'")
	u.click("Switch between light and dark")
	u.until(background + " === '" + before + "'")
}

func (u tour) brokerLoad() {
	u.follow("Brokers")
	u.reloadUntil("Broker 3", "Controller", "page-views Leads", "B/s")
	u.audit("brokers")
	u.follow("Broker 3")
	u.fill("Search configs", "log.retention")
	u.see("log.retention.ms", "!balance.enable")
	u.audit("broker-configs")
}

// fillTopic writes 8 MB, which a throttled copy does not finish during a test.
func (u tour) fillTopic(topic string) {
	producer := u.client(u.t, kgo.DefaultProduceTopic(topic))
	for range 16 {
		value := make([]byte, 500_000)
		rand.Read(value)
		must(u.t, producer.ProduceSync(u.t.Context(), kgo.SliceRecord(value)).FirstErr())
	}
}

func (u tour) reassignment() {
	u.createTopic(u.t, "archive", 1, 1)
	u.millrace(u.t, "move start archive:0 --to 1 --exactly --wait")
	u.fillTopic("archive")
	u.millrace(u.t, "move start archive:0 --to 2 --exactly --throttle 20KB")
	u.follow("Brokers", "Reassignments")
	u.reloadUntil("archive-0 from broker 1 to broker 2", "of 8.0 MB copied", "The throttle remains")
	u.until("document.querySelector('progress').position < 1")
	u.audit("reassignments")
	u.open("topics/archive")
	u.reloadUntil("Reassigning from broker 1 to broker 2")
	u.audit("topic-reassigning")
	u.follow("Reassigning from broker 1 to broker 2.")
	u.millrace(u.t, "move cancel archive")
	u.reloadUntil("No partition is being reassigned", "archive-0 from broker 1 to broker 2", "Cancelled")
	u.see("The throttle remains")
	u.audit("reassignments-ended")
	u.millrace(u.t, "move start archive:0 --to 2 --exactly --throttle 100KB")
	u.reloadUntil("B/s, about", "s left")
	u.millrace(u.t, "move throttle off")
	u.reloadUntil("No partition is being reassigned", "Finished", "!Cancelled", "!The throttle remains")
	eventually(u.t, func() error {
		all, err := u.admin.ListTopics(u.t.Context(), "archive")
		if err != nil {
			return err
		}
		return equal("replicas", all["archive"].Partitions[0].Replicas, []int32{2})
	})
}

func (u tour) transaction() {
	producer := u.client(u.t, kgo.TransactionalID("dispatch-1"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("shipments"))
	must(u.t, producer.BeginTransaction())
	must(u.t, producer.ProduceSync(u.t.Context(), kgo.StringRecord("parcel")).FirstErr())
	u.follow("Brokers", "Transactions")
	u.reloadUntil("dispatch-1", "shipments", "Where consumers are held back", " UTC (")
	u.audit("transactions")
	must(u.t, producer.EndTransaction(u.t.Context(), kgo.TryCommit))
	u.reloadUntil("No open transactions")
}

// failure loses a broker, refills it with an empty disk, and then loses two.
func (u tour) failure() {
	u.createTopic(u.t, "ledger", 1, 3)
	u.fillTopic("ledger")
	u.hang(2)
	u.hangLiveRecords(2)
	u.selectionAndFailure(2)
	u.reloadUntil("Not healthy", "Broker 3 is down or fenced. Since", "2 of 3 controller quorum voters are in sync. Since", "…). Since",
		"Why", "What to do", "millrace broker replace 3")
	u.audit("overview-problems")
	u.follow("Clients")
	u.reloadUntil("The clients of broker 3 are unknown")
	u.audit("clients-missing")
	u.follow("Brokers")
	u.reloadUntil(u.brokers[2].kafka + " Down")
	u.audit("brokers-down")
	u.open("brokers/3/configs")
	u.see("Broker 3 is down")
	u.audit("configs-broker-down")

	u.millrace(u.t, "move throttle 20KB ledger")
	u.millrace(u.t, "broker replace 3")
	must(u.t, os.RemoveAll(u.data(2)))
	u.start(u.t, 2)
	u.follow("Brokers", "Reassignments")
	u.reloadUntil("ledger-0 Refill", "of 8.0 MB")
	const goesNowhere = `/from (brokers \d, \d and \d) to \1/.test(probe.text())`
	u.until("!" + goesNowhere)
	u.audit("refill")
	u.reloadUntil("ledger-0 Refill", "Recently ended", " on brokers ")
	u.until("!" + goesNowhere)
	u.killOwnBroker(2)
	u.lostMajority()
}

// lostMajority kills the second broker when the third is down already.
func (u tour) lostMajority() {
	u.brokers[1].kill()
	const reason = "3 of 3 coordinators are not available: brokers 2 and 3 are down"
	u.open("groups")
	u.reloadUntil("The groups are unknown", reason)
	u.audit("groups-unknown")
	u.open("")
	u.reloadUntil("Not healthy", reason)
	u.audit("overview-no-majority")

	u.open("groups/billing")
	u.see("Not available right now")
	u.click("Paused")
	u.audit("unavailable")
	u.start(u.t, 1)
	u.see("Lag in records", "!Not available right now")
}
