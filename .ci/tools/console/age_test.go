package console

import (
	"syscall"

	"github.com/chromedp/chromedp"
)

// noGreen is true if nothing on the page has the color of a good state.
const noGreen = `[...document.querySelectorAll("main *")].every((e) => [null, "::before"].every((part) => {
	const { color, backgroundColor } = getComputedStyle(e, part);
	return ![color, backgroundColor].some((c) => ["rgb(19, 112, 60)", "rgb(92, 208, 142)"].includes(c));
}))`

// passTime sets the page's clock ahead by the time after which its data is old.
func (b *browser) passTime() {
	b.t.Helper()
	b.script("{ const now = Date.now; Date.now = () => now() + 15000 }; null")
}

func (u tour) oldPage() {
	u.reloadUntil("Healthy", "Updated", "!out of date")
	u.until("!" + noGreen)
	u.passTime()
	u.see("Not updated for", "This page is out of date", "Updates are paused")
	u.until(noGreen)
	u.live(func() {
		u.see("Updated", "Live", "!out of date")
		u.until("!" + noGreen)
	})

	u.open("topics/orders/configs") // it never updates itself
	u.passTime()
	u.see("Not updated for", "!out of date")
	u.until(noGreen)
}

func (u tour) focusAndUpdates() {
	u.commit(u.t, "focused", "orders", 100, 100, 100)
	u.open("groups?q=focused")
	u.reloadUntil("focused Empty", " 300 ")
	u.live(func() {
		u.tabTo("focused")
		u.commit(u.t, "focused", "orders", 150, 150, 150)
		u.see(" 150 ", "! 300 ")
		u.until("probe.focused() === 'focused'")
	})
}

// hang stops the process of a broker while its console is open, and continues it.
func (u tour) hang(i int) {
	base := u.base
	defer func() { u.base = base }()
	u.base = u.console(i)
	u.open("brokers")
	u.reloadUntil("Broker 3", " Up ", "Live") // the pause is stored for each address
	must(u.t, u.brokers[i].process.Process.Signal(syscall.SIGSTOP))
	u.passTime()
	u.see("This page is out of date", "Broker 3, which serves this console, has not responded")
	u.see("other broker's console", "Offline")
	u.until(noGreen)
	u.audit("out-of-date")
	must(u.t, u.brokers[i].process.Process.Signal(syscall.SIGCONT))
	u.see("Live", "!out of date")
}

// hangLiveRecords stops the process of a broker while its console follows a topic, and continues it.
func (u tour) hangLiveRecords(i int) {
	base := u.base
	defer func() { u.base = base }()
	u.base = u.console(i)
	u.open("topics/payments/records?from=live")
	u.see("currency", "Updated", "!out of date", "!Offline")
	must(u.t, u.brokers[i].process.Process.Signal(syscall.SIGSTOP))
	u.passTime()
	u.see("This page is out of date", "Broker 3, which serves this console, has not responded", "Offline")
	u.until(noGreen)
	u.audit("records-out-of-date")
	must(u.t, u.brokers[i].process.Process.Signal(syscall.SIGCONT))
	u.see("Updated", "!out of date", "!Offline")

	u.click("Pause") // a list that the user has paused is old, but that is no fault
	u.passTime()
	u.see("Not updated for", "Paused", "!out of date")
}

// killOwnBroker kills a broker while its console is open.
func (u tour) killOwnBroker(i int) {
	u.do(chromedp.Navigate(u.console(i)))
	u.reloadUntil("3 of 3", "Live")
	u.brokers[i].kill()
	u.see("Offline")
	u.passTime()
	u.see("This page is out of date", "Broker 3, which serves this console, has not responded")
	u.until(noGreen)
	u.audit("overview-out-of-date")
}

// selectionAndFailure kills a broker while the first notice of the overview is selected.
func (u tour) selectionAndFailure(i int) {
	u.open("")
	u.reloadUntil("Healthy")
	u.live(func() {
		u.script("getSelection().selectAllChildren(document.querySelector('#findings .notice'))")
		u.brokers[i].kill()
		u.see("Not healthy", "Broker 3 is down or fenced. Since", "!No problems")

		// A selection stays for as long as its text does.
		u.script("getSelection().selectAllChildren(document.querySelector('#findings code'))")
		u.script("probe.since = document.querySelector('#findings time').textContent")
		u.until("document.querySelector('#findings time').textContent !== probe.since")
		u.until("getSelection().toString().startsWith('millrace ')")
	})
}
