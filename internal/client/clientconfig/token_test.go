package clientconfig

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTokenServerIsTrustedByJAASOptions(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"access_token":"abc"}`) }))
	defer s.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	get, err := new(Config).tokenSource(map[string]string{"sasl.oauthbearer.token.endpoint.url": s.URL},
		map[string]string{"clientId": "a", "clientSecret": "b", "ssl.truststore.certificates": strings.ReplaceAll(ca, "\n", " ")})
	if err != nil {
		t.Fatal(err)
	}
	if token, err := get(t.Context()); token != "abc" {
		t.Errorf("got %q, %v, want abc", token, err)
	}
}
