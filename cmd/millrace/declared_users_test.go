//go:build unix

package main

import (
	"fmt"
	"strings"
	"testing"
)

// TestUsersOfVariables restarts a broker that has only PLAIN with other variables each time.
func TestUsersOfVariables(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.address("broker1:9092")
	p.address("broker1:9093")
	start := func(users, passwords string) {
		t.Helper()
		p.sh(fmt.Sprintf(`ssh broker1 'cat >/etc/millrace/environment' <<EOT
MILLRACE_KAFKA_ENV=true
KAFKA_CFG_LISTENERS=OUT://broker1:9092,IN://broker1:9093
KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SASL_PLAINTEXT,IN:SASL_PLAINTEXT
KAFKA_CFG_INTER_BROKER_LISTENER_NAME=IN
KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN
KAFKA_INTER_BROKER_USER=admin
KAFKA_INTER_BROKER_PASSWORD=admin-password
KAFKA_CLIENT_USERS=%s
KAFKA_CLIENT_PASSWORDS=%s
EOT
			ssh broker1 systemctl restart millrace`, users, passwords))
		p.wantLogged("broker1", "listening on")
	}
	want := func(port int, user, password string, accepted bool) {
		t.Helper()
		p.put("client.properties", fmt.Appendf(nil, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="+
			"org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q;\n", user, password))
		out, err := p.try(fmt.Sprintf("millrace topic list --client-config client.properties --brokers broker1:%d", port))
		if refused := strings.Contains(out, "authentication failed"); accepted != (err == nil) || accepted == refused {
			t.Errorf("%s with %s at port %d: got %v and %q, want accepted=%t", user, password, port, err, out, accepted)
		}
	}
	start("shop,former", "old,old")
	want(9092, "former", "old", true)
	want(9093, "admin", "admin-password", true)
	want(9092, "admin", "admin-password", false)
	for _, variables := range [][2]string{{"shop,contractor", "new,new"}, {"", ""}} {
		start(variables[0], variables[1])
		want(9092, "shop", "new", true)
		want(9092, "shop", "old", false)
		want(9092, "former", "old", false)
	}
	start("shop,former", "old,old")
	want(9092, "shop", "old", true)
	want(9092, "former", "old", true)
	want(9092, "shop", "new", false)
	want(9092, "contractor", "new", false)
}
