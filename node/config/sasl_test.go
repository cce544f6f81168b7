package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/claimrule"
)

// TestSASL has settings in all the places where Kafka looks for them.
func TestSASL(t *testing.T) {
	properties, err := ParseProperties([]byte(`
listeners=IN://:1,OUT://:2
listener.security.protocol.map=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.out.sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.in.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="admin" password="x" user_bob="b\\"o; b=" user_eve=eve ;
connections.max.reauth.ms=60000
listener.name.in.plain.connections.max.reauth.ms=1000
`))
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckSecurity(properties); err != nil {
		t.Fatal(err)
	}
	listeners, _ := Listeners(properties)
	in, _ := listeners[0].SASL(properties)
	out, _ := listeners[1].SASL(properties)
	if !slices.Equal(in.Mechanisms, []string{Plain, ScramSHA512}) || !slices.Equal(out.Mechanisms, []string{ScramSHA256}) {
		t.Errorf("mechanisms %q and %q", in.Mechanisms, out.Mechanisms)
	}
	if want := map[string]string{"bob": `b"o; b=`, "eve": "eve"}; !maps.Equal(in.Users, want) || len(out.Users) != 0 {
		t.Errorf("users %q and %q", in.Users, out.Users)
	}
	if in.Sessions[Plain] != time.Second || in.Sessions[ScramSHA512] != time.Minute || out.ReceiveBytes != 524288 {
		t.Errorf("%+v, %+v", in, out)
	}
	_, unknown, err := CheckProperties(properties)
	if err != nil || len(Unheard(properties, unknown)) != 0 {
		t.Errorf("%q are ignored, %v", Unheard(properties, unknown), err)
	}
	properties["listeners"] = "PLAINTEXT://:1"
	if got := Unheard(properties, unknown); !slices.Contains(got, "sasl.enabled.mechanisms") || slices.Contains(got, "listener.security.protocol.map") {
		t.Errorf("beside plaintext %q are ignored", got)
	}
}

// TestServerModule: an error says what is wrong, and no password.
func TestServerModule(t *testing.T) {
	good := plainModule + ` required user_bob="secret";`
	for text, ok := range map[string]bool{good: true, good + good: false, `com.example.Module required user_bob="secret";`: false, "": false} {
		if _, err := serverModule(text); (err == nil) != ok || (err != nil && strings.Contains(err.Error(), "secret")) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

const oauthListener = `
listeners=IN://:1
listener.security.protocol.map=IN:SASL_SSL
ssl.keystore.location=a
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=file:///general
sasl.oauthbearer.expected.issuer=general
sasl.oauthbearer.expected.audience=general
`

const oauthModule = "listener.name.in.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "

// TestOAuthSettingsWithPrefixes sets every honoured sasl.oauthbearer setting under every prefix that Kafka reads.
func TestOAuthSettingsWithPrefixes(t *testing.T) {
	values := map[string]string{
		"jwks.endpoint.url": "https://own/keys", "expected.issuer": "own", "expected.audience": "a, b", "sub.claim.name": "email",
		"clock.skew.seconds": "1", "jwks.endpoint.refresh.ms": "2", "jwks.endpoint.retry.backoff.ms": "3", "jwks.endpoint.retry.backoff.max.ms": "4",
		"groups.claim.name": "groups, a.roles", "groups.claim.delimiter": "space", "groups.claim.required": "TRUE",
		"groups.claim.exempt": "sub=a",
		"audience.claim.name": "azp", "shared.users": "root", "required.claims": "hd=a",
	}
	for _, name := range honoured {
		if short, ok := strings.CutPrefix(name, "sasl.oauthbearer."); ok && values[short] == "" {
			t.Errorf("%s is not tested", name)
		}
	}
	for _, prefix := range []string{"listener.name.in.oauthbearer.", "listener.name.in.", "oauthbearer."} {
		properties, _ := ParseProperties([]byte(oauthListener + oauthModule + `ssl.truststore.location="/ca.pem" unsecuredLoginStringClaim_sub="x";`))
		properties[SSOIssuer], properties[SSOClientID], properties["authorizer.class.name"] = "https://own", "console", StandardAuthorizer
		for name, value := range values {
			properties[prefix+"sasl.oauthbearer."+name] = value
		}
		if err := CheckSecurity(properties); err != nil {
			t.Fatal(err)
		}
		s, _ := Listener{Name: "IN", Protocol: SASLSSL}.SASL(properties)
		want := OAuthTokens{
			Keys: "https://own/keys", Issuer: "own", Audiences: []string{"a", "b"}, Subject: "email", Skew: time.Second,
			Refresh: 2 * time.Millisecond, Backoff: 3 * time.Millisecond, MaxBackoff: 4 * time.Millisecond,
			GroupClaims: []string{"groups", "a.roles"}, GroupDelimiter: " ", GroupsRequired: true, AudienceClaim: "azp", SharedUsers: []string{"root"},
			Client: TLS{Authorities: Certificates{Location: "/ca.pem"}, Protocols: []string{"TLSv1.2", "TLSv1.3"}},
		}
		want.Required, _ = claimrule.Parse("hd=a")
		want.GroupsExempt, _ = claimrule.Parse("sub=a")
		if !reflect.DeepEqual(*s.OAuth, want) {
			t.Errorf("with %s: got %+v, want %+v", prefix, *s.OAuth, want)
		}
	}
}

// TestSettingsWithoutEffectAreRefused expects the error to name the setting.
func TestSettingsWithoutEffectAreRefused(t *testing.T) {
	for line, want := range map[string]string{
		"listener.name.in.plain.ssl.client.auth=required":                       "plain.ssl.client.auth",
		"listener.name.in.plain.sasl.enabled.mechanisms=PLAIN":                  "plain.sasl.enabled.mechanisms",
		"listener.name.in.plain.sasl.oauthbearer.expected.audience=a":           "plain.sasl.oauthbearer.expected.audience",
		"listener.name.in.super.users=User:a":                                   "in.super.users",
		"listener.name.in.allow.everyone.if.no.acl.found=false":                 "in.allow.everyone",
		"listener.name.in.delegation.token.secret.key=a":                        "in.delegation.token.secret.key",
		"listener.name.in.connection.failed.authentication.delay.ms=5000":       "in.connection.failed",
		"oauthbearer.sasl.oauthbearer.clock.skew.seconds=x":                     "clock.skew.seconds",
		"listener.name.in.oauthbearer.sasl.oauthbearer.jwt.validator.class=a.B": "jwt.validator.class",
		"listener.name.in.ssl.enabled.protocols=TLSv1.1":                        "ssl.enabled.protocols",
		"listener.name.in.ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1":          "",
		"ssl.provider=BCFIPS":                                "ssl.provider",
		"listener.name.in.ssl.trustmanager.algorithm=Spiffe": "ssl.trustmanager.algorithm",
		oauthModule + `unsecuredValidatorRequiredScope="a";`: "unsecuredValidatorRequiredScope",
		oauthModule + `ssl.engine.factory.class="a.B";`:      "ssl.engine.factory.class",
		"ssl.trustmanager.algorithm=PKIX\nssl.protocol=TLSv1.3\nlistener.name.in.oauthbearer.sasl.login.callback.handler.class=a.B": "",
	} {
		properties, _ := ParseProperties([]byte(oauthListener + line))
		if err := CheckSecurity(properties); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want an error with %q", line, err, want)
		}
	}
}

func TestProviderSettingsAreRefused(t *testing.T) {
	for lines, want := range map[string]string{
		audienceClaim + "=client_id\nlistener.name.in.sasl.oauthbearer.expected.issuer=another": "has its own issuer",
		"listener.name.in." + audienceClaim + "=email":                                          "client_id",
		tokenRequiredClaims + "=hd\nlistener.name.in.sasl.oauthbearer.expected.issuer=b":        "has its own issuer",
		tokenRequiredClaims + "=hd=a b":                                                         "cannot read",
		TokenSharedUsers + "=root":                                                              "needs " + SSOIssuer,
	} {
		properties, _ := ParseProperties([]byte(oauthListener + lines))
		if err := CheckSecurity(properties); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", lines, err, want)
		}
	}
}

func TestSharedUsersAreNotInheritedAcrossIssuers(t *testing.T) {
	const ownIssuer = "listener.name.in.sasl.oauthbearer.expected.issuer=another\n"
	for before, refused := range map[string]bool{
		"":                              false,
		ownIssuer:                       true,
		ownIssuer + "oauthbearer.":      true,
		ownIssuer + "listener.name.in.": false,
	} {
		properties, _ := ParseProperties([]byte(oauthListener + before + TokenSharedUsers + "=root"))
		properties[SSOIssuer] = "general"
		_, err := Listener{Name: "IN"}.tokens(properties)
		if (err != nil) != refused {
			t.Errorf("after %q: got %v, want refused %t", before, err, refused)
		}
	}
}

func TestMalformedRuleForIDTokensIsRefused(t *testing.T) {
	_, err := ReadSSO(map[string]string{
		SSOIssuer: "https://own", SSOClientID: "console", "authorizer.class.name": StandardAuthorizer, ssoRequired: "hd=",
	})
	if err == nil || !strings.Contains(err.Error(), ssoRequired) {
		t.Errorf("got %v, want an error that names %s", err, ssoRequired)
	}
}
