package tablefeature_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/internal/api/health"
	"millrace/internal/base/driver"
	"millrace/internal/client/admin"
	"millrace/node/internal/core"
	_ "millrace/node/tablefeature"
)

const importLine = `import _ "millrace/drivers/tables"`

var clicks = millrace.Topic{Name: "clicks", Configs: map[string]string{"table.enable": "true"}}

// removeDriver makes this a program without the driver, until restore is called or the test ends.
func removeDriver(t *testing.T) (restore func()) {
	registered := *core.TablesDriver
	*core.TablesDriver = *driver.NewSlot[func(*core.Broker, any) (core.Feature, core.ProblemFilter)](driver.Tables)
	restore = func() { *core.TablesDriver = registered }
	t.Cleanup(restore)
	return restore
}

func start(t *testing.T, o millrace.Options) (*millrace.Broker, admin.Client) {
	t.Helper()
	b, err := millrace.Start(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { b.Close() })
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	must(t, err)
	t.Cleanup(client.Close)
	return b, admin.NewClient(client, time.Minute)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want no error", err)
	}
}

func TestStoredTableRefusesTheStart(t *testing.T) {
	for name, deleted := range map[string]bool{"a topic": false, "a deleted topic": true} {
		t.Run(name, func(t *testing.T) {
			o := millrace.Options{Dir: t.TempDir()}
			restore := removeDriver(t)
			b, k := start(t, o) // without the feature, nothing completes the table of the deleted topic
			restore()
			must(t, b.CreateTopic(clicks))
			if deleted {
				_, err := k.Admin.DeleteTopic(t.Context(), clicks.Name)
				must(t, err)
			}
			must(t, b.Close())

			removeDriver(t)
			b, err := millrace.Start(t.Context(), o)
			if err == nil {
				b.Close()
			}
			got := fmt.Sprint(err)
			explained := strings.Contains(got, importLine) && strings.Contains(got, clicks.Name)
			if !errors.Is(err, millrace.ErrConfig) || !explained {
				t.Errorf("got %v, want ErrConfig with the topic and %s", err, importLine)
			}

			restore()
			start(t, o)
		})
	}
}

func TestTableThatIsAcceptedLaterIsAProblem(t *testing.T) {
	restore := removeDriver(t)
	b, k := start(t, millrace.Options{})
	restore() // the request is checked as by a peer that has the driver
	must(t, b.CreateTopic(clicks))
	removeDriver(t)

	if _, err := k.Tables(t.Context()); !strings.Contains(fmt.Sprint(err), importLine) {
		t.Errorf("the status of tables: got %v, want %s", err, importLine)
	}
	report, err := k.Health(t.Context())
	must(t, err)
	for _, p := range report.Warnings {
		if health.TablePaused.Is(p) && p.Subject.Topic == clicks.Name && strings.Contains(p.Cause, importLine) {
			return
		}
	}
	t.Errorf("got the warnings %+v, want a paused table with %s", report.Warnings, importLine)
}
