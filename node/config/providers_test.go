package config

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

// resolveText resolves properties that have the providers file, dir, env and vault.
func resolveText(t *testing.T, text string) (Resolved, error) {
	t.Helper()
	properties, err := ParseProperties([]byte("config.providers=file, dir,env,vault\nconfig.providers.vault.class=a.Vault\n" +
		"config.providers.file.class=" + fileProvider + "\nconfig.providers.dir.class=" + directoryProvider + "\n" +
		"config.providers.env.class=" + envProvider + "\n" + text))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"/s/a.properties": "rack = r1\nagain=${env:RACK}", "/s/rack": "r2", "/s/broken": "hunter2\\u=1", "/s/../etc/x": "r"}
	variables := Map{"RACK": "r3", "PASSWORD": "hunter2"}
	return ResolveProviders(properties, Sources{LookupEnv: variables.Get, ReadFile: func(name string) ([]byte, error) {
		if text, ok := files[name]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}})
}

func TestProvidersResolve(t *testing.T) {
	for text, want := range map[string]string{
		"${file:/s/a.properties:rack}":                                     "r1",
		"${dir:/s:rack}-${env:RACK}":                                       "r2-r3",
		"${file:/s/a.properties:again}":                                    "${env:RACK}",
		"${other:a:b}${plain}${env:RACK}":                                  "${other:a:b}${plain}r3",
		"${dir:/s:rack}\nconfig.providers.dir.param.allowed.paths=/t, /s/": "r2",
		"${env:RACK}\nconfig.providers.env.param.allowlist.pattern=RA.*":   "r3",
		"r\nmy.plugin=${vault:a:b}":                                        "r",
	} {
		r, err := resolveText(t, "broker.rack="+text)
		if err == nil {
			r, err = ResolveProviders(r.Properties, Sources{}) // a second pass changes nothing
		}
		if got := r.Properties["broker.rack"]; err != nil || got != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestProvidersRefuse(t *testing.T) {
	for text, want := range map[string]string{
		"broker.rack=${file:/s/none:rack}":                 "does not exist",
		"broker.rack=${file:/s/a.properties:none}":         "key not found",
		"broker.rack=${file:/s/broken:a}":                  "line 1",
		"broker.rack=${file:rack}":                         "missing path",
		"broker.rack=${dir:/s:../etc/x}":                   "directly in the directory",
		"broker.rack=${env:NONE}":                          "not set",
		"broker.rack=${vault:a:b}":                         "a.Vault",
		"log.dir=${env:NONE}":                              "not set",
		"num.partitions=${env:PASSWORD}":                   "Not a number",
		"listeners=SSL://:1\nssl.key.password=${env:NONE}": "not set",
		"broker.rack=${dir:/s/../etc:x}\nconfig.providers.dir.param.allowed.paths=/s": "allowed.paths",
		"broker.rack=${env:RACK}\nconfig.providers.env.param.allowlist.pattern=RA":    "allowlist.pattern",
	} {
		if _, err := resolveText(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want an error with %q and without the secret", text, err, want)
		}
	}
	if r, err := resolveText(t, "ssl.key.password=${vault:a:b}"); err != nil || r.Unused == nil {
		t.Errorf("a setting without effect: got %v and Unused %v, want Unused only", err, r.Unused)
	}
}

func TestSecretsAreHiddenInErrors(t *testing.T) {
	r, err := resolveText(t, "listener.name.a.plain.sasl.jaas.config=a ${env:PASSWORD};")
	if err != nil {
		t.Fatal(err)
	}
	got := r.Secrets.Hide(fmt.Errorf("near hunter2: %w", fs.ErrInvalid))
	if want := "near [hidden]: invalid argument"; got.Error() != want || !errors.Is(got, fs.ErrInvalid) {
		t.Errorf("got %q, want %q with the same cause", got, want)
	}
}
