package main

import (
	"os"
	"path/filepath"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestSecurityStopsTheStart(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	for setting, names := range map[string]string{
		"super.users=User:admin":                                   "super.users=User:admin",
		"authorizer.class.name=a.B":                                "a.B for configuration authorizer.class.name",
		"listeners=PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0": "sasl.enabled.mechanisms",
	} {
		millrace("", "start", "--data", data, "--override", setting).wantError(t, cli.ExitUsage, names)
		if _, err := os.Stat(data); err == nil {
			t.Error("a refused start has made its directory")
		}
	}
}
