package core

import (
	"errors"
	"strings"
	"testing"

	"millrace/internal/base/address"
	"millrace/node/config"
	"millrace/node/host"
)

// TestRisks says for each configuration what is told of it, and that the strict profile refuses just those.
func TestRisks(t *testing.T) {
	authorizer := "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
	for _, c := range []struct {
		listen     string
		protocol   config.Protocol
		properties string
		told       []string
	}{
		{"127.0.0.1:9092", config.Plaintext, "", nil},
		{"[::1]:9092", config.Plaintext, "", nil},
		{"localhost:9092", config.Plaintext, "", nil},
		{"[::]:9092", config.Plaintext, "", []string{"read and write everything"}},
		{":9092", config.Plaintext, "", []string{"read and write everything"}},
		{"10.0.0.1:9092", config.Plaintext, "", []string{"read and write everything"}},
		{"10.0.0.1:9092", config.Plaintext, authorizer, []string{"not encrypted"}},
		{"10.0.0.1:9092", config.SSL, "", []string{"read and write everything"}},
		{"10.0.0.1:9092", config.SSL, "ssl.client.auth=required", []string{"no authorizer"}},
		{"10.0.0.1:9092", config.SSL, authorizer + "ssl.client.auth=required", nil},
		{"10.0.0.1:9092", config.SASLSSL, authorizer, nil},
		{"127.0.0.1:9092", config.SASLSSL, "", []string{"no authorizer"}},
		{"10.0.0.1:9092", config.SASLSSL, authorizer + "allow.everyone.if.no.acl.found=true", []string{"without an ACL"}},
		{"10.0.0.1:9092", config.SASLPlaintext, authorizer + "sasl.enabled.mechanisms=SCRAM-SHA-512", []string{"not encrypted"}},
		{"10.0.0.1:9092", config.SASLPlaintext, authorizer + "sasl.enabled.mechanisms=PLAIN", []string{"passwords unencrypted"}},
		{"127.0.0.1:9092", config.SASLPlaintext, authorizer + "sasl.enabled.mechanisms=PLAIN", nil},
	} {
		properties, err := config.ParseProperties([]byte(c.properties))
		if err != nil {
			t.Fatal(err)
		}
		all := Config{Properties: properties, Listeners: []Listener{{Name: "A", Protocol: c.protocol, Listen: c.listen}}}
		got := all.risks()
		for i, want := range c.told {
			if len(got) != len(c.told) || !strings.Contains(got[i].Message, want) {
				t.Errorf("%v: %v", c, got)
				break
			}
		}
		if len(c.told) == 0 && len(got) > 0 {
			t.Errorf("%v: %v", c, got)
		}
		if err := all.checkStrict(); err != nil {
			t.Errorf("%v without the strict profile: %v", c, err)
		}
		properties["millrace.security"] = "strict"
		if err := all.checkStrict(); errors.Is(err, ErrConfig) != (len(c.told) > 0) {
			t.Errorf("%v by the strict profile: %v", c, err)
		}
	}
}

func TestPeerRisks(t *testing.T) {
	here := []address.Peer{{Node: 1, Addr: "127.0.0.1:1"}, {Node: 2, Addr: "127.0.0.1:2"}, {Node: 3, Addr: "127.0.0.1:3"}}
	spread := []address.Peer{{Node: 1, Addr: "10.0.0.1:1"}, {Node: 2, Addr: "10.0.0.2:1"}, {Node: 3, Addr: "10.0.0.3:1"}}
	key, certificates := []byte("a secret"), struct{ host.Transport }{}
	for name, c := range map[string]struct {
		Config
		want string
	}{
		"alone":                    {Config{PeerListen: "127.0.0.1:1"}, ""},
		"alone, open to joins":     {Config{PeerListen: ":1", Secret: key}, "not encrypted"},
		"one machine":              {Config{Peers: here, Secret: key}, ""},
		"one machine, no secret":   {Config{Peers: here}, "brokers need not"},
		"several machines":         {Config{Peers: spread, Secret: key}, "not encrypted"},
		"several machines and TLS": {Config{Peers: spread, PeerTransport: certificates}, ""},
	} {
		c.Listeners = []Listener{{Name: "A", Protocol: config.SASLSSL, Listen: "10.0.0.1:9092"}}
		c.Properties = map[string]string{"authorizer.class.name": config.StandardAuthorizer, "millrace.security": "strict"}
		if err := c.checkStrict(); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
