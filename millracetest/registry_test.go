package millracetest_test

import (
	"net/http"
	"testing"

	"millrace/millracetest"
)

func TestRegistryURLSurvivesKill(t *testing.T) {
	b := millracetest.New(t)
	url := b.RegistryURL()
	b.Kill()
	b.Start()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || b.RegistryURL() != url {
		t.Errorf("got status %d and %s, want 200 and %s", response.StatusCode, b.RegistryURL(), url)
	}
}
