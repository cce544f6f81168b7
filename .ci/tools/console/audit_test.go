package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// The widths of the window, in pixels.
const wide, narrow = 1360, 320

func (b *browser) emulate(scheme string, width int64) {
	b.t.Helper()
	call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
	b.do(chromedp.EmulateViewport(width, 860))
}

// audit checks the current page, or saves its pictures.
func (b *browser) audit(name string) {
	b.t.Helper()
	if *screenshots != "" {
		b.photograph(name)
		return
	}
	for _, fault := range b.faults() {
		b.t.Errorf("page %s, %s: %s", name, b.scheme, fault)
	}
}

// auditBoth audits a page in light and in dark, since only one of the clusters has it.
func (b *browser) auditBoth(name string) {
	b.t.Helper()
	for range 2 {
		b.scheme = map[string]string{"light": "dark", "dark": "light"}[b.scheme]
		b.emulate(b.scheme, wide)
		b.audit(name)
	}
}

func (b *browser) faults() []string {
	b.t.Helper()
	axe, err := os.ReadFile(*axePath)
	if err != nil {
		b.t.Fatalf("reading axe-core (`make console` installs it): %v", err)
	}
	b.script(string(axe) + ";null")
	faults, err := evaluate[[]string](b, "probe.accessibility().then((faults) => faults.concat(probe.injections(), probe.overflows()))")
	must(b.t, err)
	b.emulate(b.scheme, narrow)
	overflows, err := evaluate[[]string](b, "probe.overflows()")
	must(b.t, err)
	b.emulate(b.scheme, wide)
	return append(faults, overflows...)
}

// photograph saves NAME-dark.png, NAME-narrow.png and NAME-light.png.
func (b *browser) photograph(name string) {
	b.t.Helper()
	must(b.t, os.MkdirAll(*screenshots, 0o755))
	// The pictures show pages as they are by default, although the tasks pause their updates.
	b.script(`for (const button of document.querySelectorAll('[data-state=Paused]')) {
		button.removeAttribute('data-pause');
		button.textContent = button.dataset.state = 'Live';
	}; scrollTo(0, 0)`)
	for _, view := range []struct {
		name, scheme string
		width        int64
	}{{"dark", "dark", wide}, {"narrow", "light", narrow}, {"light", "light", wide}} {
		b.emulate(view.scheme, view.width)
		height, err := evaluate[int64](b, "Math.max(document.documentElement.scrollHeight, document.querySelector('main').scrollHeight)")
		must(b.t, err)
		b.do(chromedp.EmulateViewport(view.width, min(height, 2000)))
		picture, err := run(b, chromedp.CaptureScreenshot())
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(*screenshots, name+"-"+view.name+".png"), picture, 0o644))
	}
	b.emulate(b.scheme, wide)
}

// TestAuditFindsFaults shows each check a page that must fail it.
func TestAuditFindsFaults(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", "style-src 'none'")
		fmt.Fprint(w, "<!doctype html><main><input><svg width=400></svg><p style='color: red' data-injected>\x1b</p><script>missing()</script>")
	}))
	defer server.Close()
	b := startBrowser(t, server.URL, "light")
	b.open("/")
	found := b.faults()
	for _, want := range []string{"label, 1 times", "px wide in 320 px", "text became the element", "control character 27", "Content Security Policy", "missing is not defined"} {
		eventually(t, func() error {
			if found = append(found, b.takeErrors()...); !strings.Contains(strings.Join(found, "\n"), want) {
				return fmt.Errorf("got the faults %q, want one with %q", found, want)
			}
			return nil
		})
	}
}
