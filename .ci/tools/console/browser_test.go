package console

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

//go:embed page.js
var pageScript string

// eventually fails the test unless a check comes to pass.
func eventually(t testing.TB, check func() error) {
	t.Helper()
	for deadline, pause := time.Now().Add(*patience), 10*time.Millisecond; ; pause = min(2*pause, 300*time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(pause)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// browser is Chromium with one tab.
type browser struct {
	// t is the task that is running.
	t   *testing.T
	ctx context.Context
	// base is the address of a broker's console, and scheme is "light" or "dark".
	base, scheme string

	mu     sync.Mutex
	errors []string
}

func startBrowser(t *testing.T, base, scheme string) *browser {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.DisableGPU, chromedp.StartTimeout(time.Minute),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("hide-scrollbars", true),
		// With these, each navigation builds a new frame and keeps the old one.
		chromedp.Flag("disable-features", "Translate,BackForwardCache,RenderDocument,AutofillServerCommunication,OptimizationHints"))
	ctx, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("starting Chromium (.ci/install installs it): %v", err)
	}
	b := &browser{t: t, ctx: ctx, base: base, scheme: scheme}
	messages := chromedp.Console(ctx)
	go func() {
		for m, err := range messages {
			// Chromium also logs the status of a page that reports an error.
			if err == nil && (m.IsException() || m.Type == chromedp.ConsoleError) && (m.Source != "network" || strings.Contains(m.URL, "/assets/")) {
				b.report(m.URL + ": " + m.Text)
			}
		}
	}()
	must(t, chromedp.Listen(ctx, func(event any) {
		if dialog, ok := event.(*page.EventJavascriptDialogOpening); ok {
			b.report("a script opened the dialog " + dialog.Message)
		}
	}))
	call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: pageScript})
	call(b, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	b.emulate(scheme, wide)
	return b
}

func (b *browser) report(message string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.errors = append(b.errors, message)
}

// takeErrors returns what Chromium has reported since the last call.
func (b *browser) takeErrors() (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, b.errors = b.errors, nil
	return all
}

func call[P, R any](b *browser, command cdp.Command[P, R], params P) {
	b.t.Helper()
	b.do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, command, params)
		return err
	}))
}

func run[T any](b *browser, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, *patience)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (b *browser) do(action chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	_, err := run(b, action)
	must(b.t, err)
}

// evaluate runs a script in which each %s is an argument, as a string literal.
func evaluate[T any](b *browser, script string, args ...string) (T, error) {
	for _, arg := range args {
		literal, _ := json.Marshal(arg)
		script = strings.Replace(script, "%s", strings.ReplaceAll(string(literal), "%", `\u0025`), 1)
	}
	return run(b, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

func (b *browser) script(script string, args ...string) {
	b.t.Helper()
	if _, err := evaluate[any](b, script, args...); err != nil {
		b.t.Fatalf("%v\n%s", err, b.text())
	}
}

// until waits for an expression to be true.
func (b *browser) until(expression string) {
	b.t.Helper()
	eventually(b.t, func() error {
		if holds, err := evaluate[bool](b, "!!("+expression+")"); !holds {
			return fmt.Errorf("got false (%v), want %s on the page: %s", err, expression, b.text())
		}
		return nil
	})
}

func (b *browser) text() string {
	text, _ := evaluate[string](b, "probe.text()") // it fails between two documents
	return text
}

// navigate does something that loads another page, and waits for that page.
func (b *browser) navigate(action func()) {
	b.t.Helper()
	b.script("probe.leaving = true")
	action()
	b.until("!probe.leaving && document.readyState === 'complete'")
}

// open loads a path below the console's root.
func (b *browser) open(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.base + path))
}

// click activates the control with a label, which stays on the page.
func (b *browser) click(label string) {
	b.t.Helper()
	b.until("document.readyState === 'complete'") // a page shows its first text before its last control
	b.script("probe.click(%s)", label)
}

// follow activates links or buttons in turn, each of which loads a page.
func (b *browser) follow(labels ...string) {
	b.t.Helper()
	for _, label := range labels {
		b.navigate(func() {
			b.t.Helper()
			b.click(label)
		})
	}
}

// fill replaces the text of fields. It takes pairs of a label and a text.
func (b *browser) fill(pairs ...string) {
	b.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		b.script("probe.focus(%s)", pairs[i])
		if pairs[i+1] == "" {
			b.press(kb.Backspace)
		} else {
			call(b, input.InsertText, input.InsertTextParams{Text: pairs[i+1]})
		}
	}
}

func (b *browser) choose(label, option string) {
	b.t.Helper()
	b.script("probe.choose(%s, %s)", label, option)
}

// upload puts a file with some content into the page's file field.
func (b *browser) upload(content string) {
	b.t.Helper()
	file := b.t.TempDir() + "/upload"
	must(b.t, os.WriteFile(file, []byte(content), 0o644))
	b.do(chromedp.SetUploadFiles(chromedp.CSS("input[type=file]"), []string{file}))
}

func (b *browser) press(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// tabTo presses Tab until the control with a label has a visible focus.
func (b *browser) tabTo(label string) {
	b.t.Helper()
	var passed []string
	for range 60 {
		focused, err := evaluate[string](b, "probe.focused()")
		must(b.t, err)
		if focused == label {
			return
		}
		passed = append(passed, focused)
		b.press(kb.Tab)
	}
	b.t.Fatalf("got the focus on %q, want it on %q", passed, label)
}

// shows checks that the page has each of the texts. One that begins with "!" must be absent.
func (b *browser) shows(texts ...string) error {
	got := b.text()
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); got == "" || strings.Contains(got, text) == absent {
			return fmt.Errorf("got the page: %s\nwant %q (absent: %v)", got, text, absent)
		}
	}
	return nil
}

// see waits until the page shows the texts, without loading it again.
func (b *browser) see(texts ...string) {
	b.t.Helper()
	eventually(b.t, func() error { return b.shows(texts...) })
}

// reloadUntil loads the page again until it shows the texts: a broker learns of a change a moment after it was made.
func (b *browser) reloadUntil(texts ...string) {
	b.t.Helper()
	eventually(b.t, func() error {
		err := b.shows(texts...)
		if err != nil {
			b.do(chromedp.Reload())
		}
		return err
	})
}
