package console

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

//go:embed provider.mjs
var providerScript []byte

// startProvider starts npm's oidc-provider, and returns its issuer URL and the URL of a file with its keys.
func startProvider(t *testing.T, consoleURL string) (issuer, keys string) {
	dir := t.TempDir()
	modules, err := filepath.Abs(filepath.Join(*axePath, "../.."))
	must(t, errors.Join(err, os.Symlink(modules, dir+"/node_modules"), os.WriteFile(dir+"/provider.mjs", providerScript, 0o644)))
	_, port, _ := net.SplitHostPort(freeAddress(t))
	process := exec.Command("node", dir+"/provider.mjs", port, consoleURL)
	process.Stdout, process.Stderr = t.Output(), t.Output()
	must(t, process.Start())
	t.Cleanup(func() {
		process.Process.Kill()
		process.Wait()
	})
	issuer = "http://localhost:" + port
	eventually(t, func() error {
		response, err := http.Get(issuer + "/jwks")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		document, err := io.ReadAll(response.Body)
		return errors.Join(err, os.WriteFile(dir+"/keys.json", document, 0o644))
	})
	return issuer, "file://" + dir + "/keys.json"
}

// balancer serves the console below /kafka, and sends each request to the next broker. Assets have their own turns, so that pages
// reach every broker however many assets they load.
func balancer(c *cluster) http.Handler {
	var pages, assets atomic.Int64
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		turn := &pages
		if strings.Contains(r.In.URL.Path, "/assets/") {
			turn = &assets
		}
		r.SetURL(&url.URL{Scheme: "http", Host: c.brokers[turn.Add(1)%3].http})
		r.SetXForwarded()
		r.Out.Header.Set("X-Forwarded-Prefix", "/kafka")
	}, ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}}
}

// startSignOn starts a provider, and a cluster behind a load balancer with a topic for each of two groups.
func startSignOn(t *testing.T, moreConfigs ...string) (_ tour, issuer string) {
	proxy := httptest.NewUnstartedServer(nil)
	t.Cleanup(proxy.Close)
	public := "http://" + proxy.Listener.Addr().String() + "/kafka"
	issuer, keys := startProvider(t, public)
	c := startCluster(t, true, append(moreConfigs, "millrace.sso.issuer.url="+issuer, "millrace.sso.client.id=console",
		"millrace.sso.client.secret=the console's secret",
		"millrace.sso.scopes=openid,groups", "sasl.oauthbearer.groups.claim.name=groups", "listener.name.users.sasl.enabled.mechanisms=SCRAM-SHA-256,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+keys, "sasl.oauthbearer.expected.issuer="+issuer,
		"sasl.oauthbearer.expected.audience=millrace")...)
	proxy.Config.Handler = balancer(c)
	proxy.Start()
	for group, topic := range map[string]string{"sales": "leads", "engineering": "builds"} {
		c.createTopic(t, topic, 1, 3)
		c.millrace(t, "acl allow Group:"+group+" describe "+topic)
	}
	return tour{startBrowser(t, public+"/ui/", "light"), c}, issuer
}

func TestSingleSignOn(t *testing.T) {
	t.Parallel()
	u, issuer := startSignOn(t)
	u.open("topics")
	u.auditBoth("login-sso")
	u.seeOwnTopics("sam", "sales", "leads", "builds")
	u.seeOwnTopics("erin", "engineering", "builds", "leads")
	u.deviceFlow(issuer)

	u.open("login")
	u.click("Log in with single sign-on") // the provider still has the session of the device flow
	u.see("Authorize")
	u.click("Continue")
	u.see("Overview", "sam")
	u.logOutEverywhere()
	u.click("Log in with single sign-on")
	u.signIn("admin")
	u.see("belongs to a user of this cluster")
	u.auditBoth("login-sso-refused")
	for _, message := range u.takeErrors() {
		t.Errorf("got the browser error %q, want none", message)
	}
}

// signIn fills in the provider's pages.
func (u tour) signIn(user string) {
	u.t.Helper()
	u.until("document.readyState === 'complete' && document.querySelector('[name=login]')")
	u.script("document.querySelector('[name=login]').value = %s; document.querySelector('[name=password]').value = 'any'", user)
	u.follow("Sign-in")
	u.see("Authorize")
	u.click("Continue")
}

// logOutEverywhere also ends the session at the provider, which then returns to the console.
func (u tour) logOutEverywhere() {
	u.t.Helper()
	u.until("document.readyState === 'complete'")
	u.click("Log out")
	u.see("Do you want to sign-out")
	u.click("Yes, sign me out")
	u.see("Log in with single sign-on")
}

func (u tour) seeOwnTopics(user, group, own, other string) {
	u.open("topics")
	u.click("Log in with single sign-on")
	u.signIn(user)
	u.until("location.pathname === '/kafka/ui/topics'")
	for i := range u.brokers {
		eventually(u.t, func() error {
			u.open("topics")
			return u.shows(fmt.Sprint("Broker ", i+1), own, "!"+other)
		})
	}
	u.follow(user)
	u.see("User:"+user, "Group:"+group)
	u.auditBoth("account")
	u.logOutEverywhere()
}

func (u tour) deviceFlow(issuer string) {
	dir := u.t.TempDir()
	must(u.t, os.WriteFile(dir+"/sso.properties", []byte(strings.Join([]string{
		"bootstrap.servers=" + u.brokers[2].users, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER",
		"millrace.sso.issuer.url=" + issuer, "millrace.sso.client.id=cli", "millrace.sso.scopes=openid,offline_access,kafka",
	}, "\n")), 0o644))
	command := func(line string) *exec.Cmd {
		c := exec.CommandContext(u.t.Context(), *binary, strings.Fields(line)...)
		c.Env = append(os.Environ(), "MILLRACE_CLIENT_CONFIG="+dir+"/sso.properties", "MILLRACE_TOKENS_DIR="+dir+"/tokens")
		return c
	}
	want := func(line string, exit int, text string) string {
		u.t.Helper()
		c := command(line)
		out, _ := c.CombinedOutput()
		if c.ProcessState.ExitCode() != exit || !strings.Contains(string(out), text) {
			u.t.Fatalf("millrace %s: got exit code %d and %s\nwant %d and %q", line, c.ProcessState.ExitCode(), out, exit, text)
		}
		return string(out)
	}
	want("topic list", 6, "run `millrace login`")

	login := command("login")
	stderr, err := login.StderrPipe()
	must(u.t, errors.Join(err, login.Start()))
	messages := bufio.NewReader(stderr)
	prompt, _ := messages.ReadString('\n')
	var page, code string
	if _, err := fmt.Sscanf(prompt, "open %s and confirm the code %s", &page, &code); err != nil {
		u.t.Fatalf("got %q, want a link and a code", prompt)
	}
	u.do(chromedp.Navigate(page))
	u.see("Confirm Device", code)
	u.click("Continue")
	u.signIn("sam")
	u.see("Sign-in Success")
	rest, _ := io.ReadAll(messages)
	if err := login.Wait(); err != nil || len(rest) > 0 {
		u.t.Fatalf("millrace login: got %v and %s, want success", err, rest)
	}

	for range 2 {
		if out := want("topic list", 0, "leads"); strings.Contains(out, "builds") {
			u.t.Errorf("got the topics %s, want only those of sales", out)
		}
	}
	want("schema list --json", 0, "[]")
	must(u.t, os.CopyFS(dir+"/copy", os.DirFS(dir+"/tokens")))
	want("logout", 0, "deleted the tokens")
	want("topic list", 6, "not logged in")
	copies, err := filepath.Glob(dir + "/copy/*.json")
	must(u.t, errors.Join(err, equal("token files", len(copies), 1)))
	copied, err := os.ReadFile(copies[0])
	must(u.t, err)
	expired := strings.Replace(string(copied), `"expiry":"2`, `"expiry":"1`, 1)
	must(u.t, os.WriteFile(filepath.Join(dir, "tokens", filepath.Base(copies[0])), []byte(expired), 0o600))
	want("topic list", 6, "invalid_grant")
}
