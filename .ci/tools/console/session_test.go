package console

import (
	"cmp"
	"context"
	"net/http"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// copySession returns a check of the status that a broker gives to a copy of the browser's present cookies.
func (u tour) copySession() (wantStatus func(broker, want int)) {
	u.t.Helper()
	var cookies []*network.Cookie
	u.do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		result, err := chromedp.Call(ctx, network.GetCookies, network.GetCookiesParams{})
		cookies = result.Cookies
		return err
	}))
	return func(broker, want int) {
		u.t.Helper()
		request, err := http.NewRequestWithContext(u.t.Context(), http.MethodGet, u.console(broker)+"account?json", nil)
		must(u.t, err)
		for _, c := range cookies {
			request.AddCookie(&http.Cookie{Name: c.Name, Value: c.Value})
		}
		eventually(u.t, func() error {
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			return cmp.Or(response.Body.Close(), equal("status for a copy of the session", response.StatusCode, want))
		})
	}
}

// otherBroker uses and ends the first broker's session at the third.
func (u tour) otherBroker() {
	wantStatus := u.copySession()
	wantStatus(0, http.StatusOK)
	u.do(chromedp.Navigate(u.console(2) + "new-topic"))
	u.see("Broker 3", "admin")
	u.fill("Name", "made-at-broker-3")
	u.follow("Create topic")
	u.see("Created topic made-at-broker-3.")
	u.follow("Log out")
	for i := range u.brokers {
		wantStatus(i, http.StatusUnauthorized)
	}
	u.open("topics")
	u.logIn("admin")
}

// liveAfterLogout logs out as another tab would, while this one follows a topic.
func (u tour) liveAfterLogout() {
	u.openRecords("payments", "Show")
	u.choose("Show", "Live")
	u.follow("Search")
	u.see("currency")
	u.script("fetch(%s, {method: 'POST'}).then(() => null)", u.base+"logout")
	u.see("Log in", "!currency")
	u.until("document.readyState === 'complete'")
	u.logIn("admin")
}

func (u tour) ownPassword() {
	u.addUser(u.t, "dave")
	defer u.switchUser("dave")()
	oldSession := u.copySession()
	u.follow("dave", "Change password")
	u.fill("Current password", "dave-secret", "Password", "a new secret", "Repeat the password", "a new secret")
	u.auditBoth("own-password")
	u.navigate(func() { // as in a double click, the browser gets no cookie from the first response
		u.script(`(() => {
			const button = probe.find("button", "Change password");
			const body = new URLSearchParams(new FormData(button.form));
			const headers = { Authorization: "Basic " + btoa("dave:dave-secret") };
			fetch(location.href, { method: "POST", body, headers, credentials: "omit", redirect: "manual" })
				.then(() => button.click());
		})()`)
	})
	u.see("Changed your password.", "User:dave")
	oldSession(2, http.StatusUnauthorized)
	u.follow("Log out")
	u.fill("User", "dave", "Password", "a new secret")
	u.follow("Log in")
	u.see("dave", "!Log in")
}

// switchUser logs in as a user, and returns the function that logs in as admin again.
func (u tour) switchUser(user string) (back func()) {
	as := func(user string) {
		u.open("")
		u.follow("Log out")
		u.logIn(user)
	}
	as(user)
	return func() { as("admin") }
}

// doubleClick submits a form twice. The first submission is sent by the script, so that the browser cannot drop it.
func (u tour) doubleClick() {
	u.open("new-topic")
	u.fill("Name", "clicked-twice")
	u.navigate(func() {
		u.script(`(() => {
			const button = probe.find("button", "Create topic"), body = new URLSearchParams(new FormData(button.form));
			fetch(location.href, { method: "POST", body, redirect: "manual" }).then(() => button.click());
		})()`)
	})
	u.see("Created topic clicked-twice.", "!already exists")
}

// TestExpiredSession waits for the end of the shortest possible session, on a page that updates itself.
func TestExpiredSession(t *testing.T) {
	t.Parallel()
	u, _ := startSignOn(t, "millrace.sso.session.ms=60000")
	u.open("topics")
	u.click("Log in with single sign-on")
	u.signIn("sam")
	u.until("location.pathname === '/kafka/ui/topics' && document.readyState === 'complete'")
	u.see("leads")
	wantStatus := u.copySession()
	wantStatus(0, http.StatusOK)
	u.see("Log in with single sign-on", "!leads")
	for i := range u.brokers {
		wantStatus(i, http.StatusUnauthorized)
	}
	u.until("document.readyState === 'complete'")
	u.click("Log in with single sign-on") // the provider's session lasts longer
	u.until("location.pathname === '/kafka/ui/topics' && document.readyState === 'complete'")
	u.see("leads")
	for _, message := range u.takeErrors() {
		t.Errorf("got the browser error %q, want none", message)
	}
}
