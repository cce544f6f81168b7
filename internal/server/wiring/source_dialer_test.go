package wiring

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestSourceWithIAMNamesItsMissingDriver(t *testing.T) {
	file := filepath.Join(t.TempDir(), "source.properties")
	if err := os.WriteFile(file, []byte("security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	h, _, err := o.OpenHost(true, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	// The file is read first, so nothing is dialled.
	_, err = SourceDialer(&h)(file, "127.0.0.1:0", h.Clock.Now().Add(time.Minute))
	if want := `import _ "millrace/drivers/mskiam"`; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
