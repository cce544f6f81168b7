package millrace_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"millrace"
)

// The tests of this package import no driver.

func wantImportLine(t *testing.T, got any, driver string) {
	t.Helper()
	if want := `import _ "millrace/drivers/` + driver + `"`; !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestSettingsNameTheirMissingDriver(t *testing.T) {
	with := func(name, value string) millrace.Options {
		return millrace.Options{Properties: map[string]string{name: value}}
	}
	signOn := millrace.Options{HTTP: millrace.HTTP{Listen: "127.0.0.1:0"}, Properties: map[string]string{
		"millrace.sso.issuer.url": "https://issuer.invalid", "millrace.sso.client.id": "console",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	}}
	for _, c := range []struct {
		driver  string
		options millrace.Options
	}{
		{"s3", with("remote.storage.url", "s3://logs")},
		{"gcs", with("backup.storage.url", "gs://logs")},
		{"azure", with("replication.route.url", "az://logs?account=shop")},
		{"tables", with("table.url", "file:///tables")},
		{"tables", with("table.catalog.url", "https://catalog.invalid")},
		{"console", millrace.Options{APIs: millrace.APIs{Console: "read"}}},
		{"console", signOn},
	} {
		b, err := millrace.Start(t.Context(), c.options)
		if err == nil {
			b.Close()
		}
		if !errors.Is(err, millrace.ErrConfig) {
			t.Errorf("%s: got %v, want ErrConfig", c.driver, err)
		}
		wantImportLine(t, err, c.driver)
	}
}

func TestRunningBrokerNamesItsMissingDriver(t *testing.T) {
	b, err := millrace.Start(t.Context(), millrace.Options{HTTP: millrace.HTTP{Listen: "127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	table := millrace.Topic{Name: "clicks", Configs: map[string]string{"table.enable": "true"}}
	wantImportLine(t, b.CreateTopic(table), "tables")
	for _, page := range []string{"", "topics"} {
		response, err := http.Get(b.ConsoleURL() + page)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusNotImplemented {
			t.Errorf("page %q: got the status %d and %v, want 501", page, response.StatusCode, err)
		}
		wantImportLine(t, string(text), "console")
	}
}
