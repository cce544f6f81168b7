//go:build linux

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// loginCase changes bob's files, and says what the clients must say then; "" is that they get in.
type loginCase struct {
	name   string
	change func(*logins, *loginFiles) error
	// before is run first, and after undoes it.
	before, after           []string
	java, librdkafka, franz string
	// older is for what librdkafka has not: Java 2.8 comes instead, and must say the same as the newest.
	older bool
}

// loginFiles are bob's properties for Java's clients and for librdkafka.
type loginFiles struct{ java, librdkafka string }

// replace changes the same in both.
func (f *loginFiles) replace(pairs ...string) {
	r := strings.NewReplacer(pairs...)
	f.java, f.librdkafka = r.Replace(f.java), r.Replace(f.librdkafka)
}

// wrongPassword is what the broker says to who has another one, or is not there.
const wrongPassword = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-512"

var loginCases = []loginCase{
	{name: "SCRAM-SHA-512", change: func(*logins, *loginFiles) error { return nil }},
	{name: "SCRAM-SHA-256", change: func(_ *logins, f *loginFiles) error {
		f.replace("SCRAM-SHA-512", "SCRAM-SHA-256")
		return nil
	}},
	{name: "PLAIN", change: func(_ *logins, f *loginFiles) error {
		f.replace("SCRAM-SHA-512", "PLAIN", "scram.Scram", "plain.Plain")
		return nil
	}},
	{name: "certificate", change: func(l *logins, f *loginFiles) error { return l.certificate(f, time.Now().Add(time.Hour)) }},
	{name: "OAUTHBEARER", change: func(l *logins, f *loginFiles) error { return l.bearer(f, time.Now().Add(time.Hour)) }},
	{name: "expired token", change: func(l *logins, f *loginFiles) error { return l.bearer(f, time.Now().Add(-time.Minute)) },
		java: `SaslAuthenticationException: {"status":"invalid_token"}`, librdkafka: `SASL authentication error: {"status":"invalid_token"}`, franz: `{"status":"invalid_token"}`},
	{name: "delegation token", older: true, change: func(l *logins, f *loginFiles) error { return l.delegated(f, time.Hour) }},
	{name: "expired delegation token", older: true, change: func(l *logins, f *loginFiles) error { return l.delegated(f, time.Millisecond) },
		java: "SaslAuthenticationException: " + wrongPassword, franz: "SASL_AUTHENTICATION_FAILED: SASL Authentication failed.: " + wrongPassword},
	{name: "wrong password", change: func(_ *logins, f *loginFiles) error {
		f.replace(`password="`, `password="x`, "sasl.password=", "sasl.password=x")
		return nil
	}, java: "SaslAuthenticationException: " + wrongPassword, librdkafka: "SASL authentication error: " + wrongPassword,
		franz: "SASL_AUTHENTICATION_FAILED: SASL Authentication failed.: " + wrongPassword},
	{name: "expired client certificate", change: func(l *logins, f *loginFiles) error { return l.certificate(f, time.Now().Add(-time.Minute)) },
		java: "Received fatal alert: certificate_expired", librdkafka: "ssl/tls alert certificate expired", franz: "remote error: tls: expired certificate"},
	{name: "expired broker certificate", change: (*logins).expired,
		java: "CertificateExpiredException", librdkafka: "certificate verify failed", franz: "certificate has expired"},
	{name: "revoked ACL", before: []string{"acl", "remove", "bob", "--all"}, after: []string{"acl", "allow", "bob", "produce", loginTopic},
		change: func(*logins, *loginFiles) error { return nil },
		java:   "TopicAuthorizationException: Not authorized to access topics: [orders]", librdkafka: "Topic authorization failed", franz: "TOPIC_AUTHORIZATION_FAILED"},
	{name: "deleted user", before: []string{"user", "delete", "bob"}, change: func(*logins, *loginFiles) error { return nil },
		java: "SaslAuthenticationException: " + wrongPassword, librdkafka: "SASL authentication error: " + wrongPassword,
		franz: "SASL_AUTHENTICATION_FAILED: SASL Authentication failed.: " + wrongPassword},
}

// writeRefusals lists the errors of rejected clients. The run has found each text in the client's output.
func writeRefusals(b *bytes.Buffer, reports []*report) {
	said := map[string]bool{}
	for _, r := range reports {
		for _, x := range r.results {
			said[x.name] = said[x.name] || (x.area == "authentication" && x.status == passed)
		}
	}
	if !slices.ContainsFunc(loginCases, func(c loginCase) bool { return c.java != "" && said[c.name] }) {
		return
	}
	b.WriteString("\n## Authentication and authorization errors in clients\n\n| cause | Java | librdkafka | franz-go |\n|---|---|---|---|\n")
	for _, c := range loginCases {
		if c.java != "" && said[c.name] {
			fmt.Fprintf(b, "| %s | %s | %s | %s |\n", c.name, cell(c.java), cell(cmp.Or(c.librdkafka, "does not support delegation tokens")), cell(c.franz))
		}
	}
}
