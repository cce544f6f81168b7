package startcmd

import (
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/address"
)

func TestAddressHint(t *testing.T) {
	var flag, properties setup
	flag.config.Listen = "localhost:9092"
	properties.config.Properties = map[string]string{"listeners": "A://:9091, SASL_SSL://127.0.0.1:9092"}
	for _, c := range []struct {
		p        setup
		at, want string
	}{
		{flag, "localhost:9092", "address localhost:9092 is in use; choose another with --listen"},
		{flag, "[::1]:9192", "address [::1]:9192 is in use; stop the other process, or choose another address: --peers"},
		{properties, "127.0.0.1:9092", "address 127.0.0.1:9092 is in use; stop the other process, or change listeners"},
	} {
		err := &address.ListenError{Address: c.at, Err: syscall.EADDRINUSE}
		if got := explainStart(err, c.p).(*cli.Failure).Hint; !strings.HasPrefix(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
