package console

import (
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (u tour) backToResults() {
	const rows = "document.querySelectorAll('tbody tr').length === "
	u.open("topics/orders/records?from=oldest&partition=1")
	u.click("Show newer records")
	u.see("100 records")
	u.follow("75")
	u.navigate(func() { u.script("history.back()") })
	u.see("100 records")
	u.until(rows + "100")
	u.click("Show newer records")
	u.see("150 records")
	u.until("new Set(Array.from(document.querySelectorAll('tbody th'), (e) => e.textContent)).size === 150")
	u.do(chromedp.Reload())
	u.until(rows + "50")

	for _, width := range []int64{1080, 390} {
		u.emulate(u.scheme, width)
		u.until("document.querySelector('td.time').checkVisibility()")
	}
	u.emulate(u.scheme, wide)
}

func (u tour) hiddenRecords() {
	u.createTopic(u.t, "journal", 1, 3)
	producer := u.client(u.t, kgo.TransactionalID("journal"), kgo.DefaultProduceTopic("journal"))
	write := func(note string) {
		must(u.t, producer.BeginTransaction())
		value := `{"history":"` + strings.Repeat("paid in full, ", 50) + `","note":"` + note + ` refund"}`
		must(u.t, producer.ProduceSync(u.t.Context(), kgo.KeyStringRecord("account-7", value)).FirstErr())
	}
	write("a granted")
	must(u.t, producer.EndTransaction(u.t.Context(), kgo.TryCommit))
	write("a cancelled")
	must(u.t, producer.EndTransaction(u.t.Context(), kgo.TryAbort))
	write("a pending")
	defer func() { must(u.t, producer.EndTransaction(u.t.Context(), kgo.TryAbort)) }()
	u.openRecords("journal", "3 records")
	u.fill("Contains", "refund")
	u.follow("Search")
	u.see("3 found", "a granted refund")
	u.until("document.querySelector('tbody').textContent.match(/Held back.*pending[^]*Aborted.*cancelled/)")
	// The word is within the lines that the row shows.
	u.until(`Array.from(document.querySelectorAll('mark')).filter((e) =>
		e.getBoundingClientRect().bottom <= e.closest('.preview').getBoundingClientRect().bottom + 1).length === 3`)
	u.audit("records-hidden")
	u.follow("2")
	u.see("transaction was aborted")
	u.audit("record-aborted")
	u.follow("Explain")
	u.see("read_committed consumers never get it", "1 record left")
	u.audit("explain-aborted")
}

func (u tour) largeFile() {
	u.open("topics/orders/upload")
	u.upload(strings.Repeat("a line\n", 2<<20))
	u.follow("Produce")
	u.see("The file is too large", "Key separator")
	u.audit("produce-file-large")
}
