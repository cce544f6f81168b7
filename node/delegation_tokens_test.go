package node

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
)

// TestDelegationTokens: who has a token comes in as its owner, until it ends, and makes no others.
func TestDelegationTokens(t *testing.T) {
	dir, c := t.TempDir(), loginConfig(t, "delegation.token.secret.key=geheim", "delegation.token.expiry.time.ms=600000")
	b, stop := startBroker(t, dir, c)
	ctx := testContext(t)
	bob := kadm.NewClient(newClient(t, b, kgo.SASL(scram512("bob", "bob"))))
	made, err := bob.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Renewers: []kadm.Principal{{Type: "User", Name: "kim"}}})
	if err != nil {
		t.Fatal(err)
	}
	stop()
	b, _ = startBroker(t, dir, c)
	bob = kadm.NewClient(newClient(t, b, kgo.SASL(scram512("bob", "bob"))))
	kim := kadm.NewClient(newClient(t, b, kgo.SASL(scram512("kim", "kim"))))
	byToken := func(secret []byte) *kadm.Client {
		auth := scram.Auth{User: made.TokenID, Pass: base64.StdEncoding.EncodeToString(secret), IsToken: true}
		return kadm.NewClient(newClient(t, b, kgo.SASL(auth.AsSha256Mechanism()), kgo.RequestRetries(0), kgo.RetryTimeout(time.Second)))
	}
	holder := byToken(made.HMAC)
	if _, err := holder.BrokerMetadata(ctx); err != nil {
		t.Errorf("with the token: %v", err)
	}
	if _, err := byToken([]byte("another")).BrokerMetadata(ctx); err == nil {
		t.Error("a wrong secret is taken")
	}
	if _, err := holder.CreateDelegationToken(ctx, kadm.CreateDelegationToken{}); err == nil {
		t.Error("a token makes another")
	}
	if seen, err := bob.DescribeDelegationTokens(ctx); err != nil || len(seen) != 1 || string(seen[0].HMAC) != string(made.HMAC) || len(seen[0].Renewers) != 1 {
		t.Errorf("bob sees %+v, %v", seen, err)
	}
	earliest := time.Now().Add(5 * time.Minute).Truncate(time.Millisecond)
	if until, err := kim.RenewDelegationToken(ctx, made.HMAC, 5*time.Minute); err != nil || time.Until(until) > 5*time.Minute || until.Before(earliest) {
		t.Errorf("a renewer renews until %v, %v", until, err)
	}
	r := dialRaw(t, b)
	r.login("kim")
	own := ask[*wire.CreateDelegationTokenResponse](r, wire.NewCreateDelegationTokenRequest(), 3)
	if own.ErrorCode != wire.ErrNone || own.PrincipalName != "kim" || own.ExpiryTimestampMs-own.IssueTimestampMs != 600_000 {
		t.Errorf("kim's own: %+v", own)
	}
	if _, err := bob.ExpireDelegationToken(ctx, own.Hmac, -time.Millisecond); err == nil {
		t.Error("bob ends kim's token")
	}
	if _, err := bob.ExpireDelegationToken(ctx, made.HMAC, -time.Millisecond); err != nil {
		t.Error(err)
	}
	if _, err := byToken(made.HMAC).BrokerMetadata(ctx); err == nil {
		t.Error("the token is taken after its end")
	}
	if _, ok := partsOf(b).core.Store.Catalog().TokenOf(made.HMAC); ok {
		t.Error("it is still there")
	}
}

// tokenLogins are logins of users who may have tokens; eve is no stranger to the file, and has no rights.
func tokenLogins(t *testing.T, properties ...string) Config {
	c := loginConfig(t, append([]string{
		"delegation.token.secret.key=geheim", "authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:kim", "listener.name.sasl_plaintext.plain.sasl.jaas.config=" +
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="eve" user_bob="bob";`}, properties...)...)
	return c
}

func loggedIn(t *testing.T, b *Broker, user string) *rawConn {
	r := dialRaw(t, b)
	if why := r.login(user); why != "" {
		t.Fatal(why)
	}
	return r
}

// makeToken asks for a token of somebody, "" for one's own.
func (r *rawConn) makeToken(kind, owner string, lifetime int64) *wire.CreateDelegationTokenResponse {
	q := wire.NewCreateDelegationTokenRequest()
	q.OwnerPrincipalType, q.OwnerPrincipalName, q.MaxLifetimeMs = &kind, &owner, lifetime
	return ask[*wire.CreateDelegationTokenResponse](r, q, 3)
}

// TestTokenRefusals: errors, and the order in which things are checked, are those of Apache Kafka 4.4.0.
func TestTokenRefusals(t *testing.T) {
	b, _ := startBroker(t, t.TempDir(), tokenLogins(t))
	bob, kim, eve := loggedIn(t, b, "bob"), loggedIn(t, b, "kim"), loggedIn(t, b, "eve")
	renew := func(r *rawConn, secret []byte, ms int64) (wire.ErrorCode, int64) {
		a := ask[*wire.RenewDelegationTokenResponse](r, &wire.RenewDelegationTokenRequest{Hmac: secret, RenewPeriodMs: ms}, 2)
		return a.ErrorCode, a.ExpiryTimestampMs
	}
	expire := func(r *rawConn, secret []byte, ms int64) (wire.ErrorCode, int64) {
		a := ask[*wire.ExpireDelegationTokenResponse](r, &wire.ExpireDelegationTokenRequest{Hmac: secret, ExpiryTimePeriodMs: ms}, 2)
		return a.ErrorCode, a.ExpiryTimestampMs
	}
	for _, c := range []struct {
		who         *rawConn
		kind, owner string
		code        wire.ErrorCode
	}{
		{bob, "User", "kim", wire.ErrDelegationTokenAuthorizationFailed},
		{bob, "Group", "kim", wire.ErrDelegationTokenAuthorizationFailed},
		{kim, "Group", "bob", wire.ErrInvalidPrincipalType}, // Kafka gives one, by which kim becomes User:bob
		{kim, "User", "bob", wire.ErrNone},
	} {
		if a := c.who.makeToken(c.kind, c.owner, 0); a.ErrorCode != c.code {
			t.Errorf("a token for %s:%s: %v", c.kind, c.owner, a.ErrorCode)
		}
	}
	ended, good := bob.makeToken("", "", 1), bob.makeToken("", "", 1<<63-1)
	if good.MaxTimestampMs-good.IssueTimestampMs != 7*24*time.Hour.Milliseconds() {
		t.Errorf("a token holds for %d ms at most", good.MaxTimestampMs-good.IssueTimestampMs)
	}
	for partsOf(b).core.Host.Clock.Wall().UnixMilli() <= ended.ExpiryTimestampMs {
		time.Sleep(time.Millisecond)
	}
	for _, c := range []struct {
		name   string
		do     func(*rawConn, []byte, int64) (wire.ErrorCode, int64)
		who    *rawConn
		secret []byte
		ms     int64
		code   wire.ErrorCode
		until  int64
	}{
		{"renew an unknown one", renew, bob, []byte("x"), 0, wire.ErrDelegationTokenNotFound, 0},
		{"renew another's", renew, eve, good.Hmac, 0, wire.ErrDelegationTokenOwnerMismatch, 0},
		{"renew another's, as a super user", renew, kim, good.Hmac, 0, wire.ErrDelegationTokenOwnerMismatch, 0},
		{"renew an ended one", renew, bob, ended.Hmac, 0, wire.ErrDelegationTokenExpired, 0},
		{"renew another's ended one", renew, eve, ended.Hmac, 0, wire.ErrDelegationTokenExpired, 0},
		{"expire another's ended one", expire, eve, ended.Hmac, 5, wire.ErrDelegationTokenOwnerMismatch, 0},
		{"remove another's", expire, eve, good.Hmac, -1, wire.ErrDelegationTokenOwnerMismatch, 0},
		{"expire an ended one", expire, bob, ended.Hmac, 5, wire.ErrDelegationTokenExpired, 0},
		{"remove an ended one", expire, bob, ended.Hmac, -1, wire.ErrNone, ended.MaxTimestampMs},
		{"remove it again", expire, bob, ended.Hmac, -1, wire.ErrDelegationTokenNotFound, 0},
		{"expire after the longest time", expire, bob, good.Hmac, 1<<63 - 1, wire.ErrNone, good.MaxTimestampMs},
	} {
		if code, until := c.do(c.who, c.secret, c.ms); code != c.code || until != c.until {
			t.Errorf("%s: %v until %d, want %v until %d", c.name, code, until, c.code, c.until)
		}
	}
}

// TestWhoSeesTokens: a secret is shown to those who have to do with the token, and to who may describe it.
func TestWhoSeesTokens(t *testing.T) {
	var audit strings.Builder // of the auditor's task, until the broker has stopped
	c := tokenLogins(t)
	c.Audit = func(line []byte) { audit.Write(line) }
	b, stop := startBroker(t, t.TempDir(), c)
	bob, kim, eve := loggedIn(t, b, "bob"), loggedIn(t, b, "kim"), loggedIn(t, b, "eve")
	secret := kim.makeToken("User", "bob", 0)
	kim.makeToken("", "", 0)
	sees := func(r *rawConn, owners ...string) int {
		q := wire.NewDescribeDelegationTokenRequest()
		q.Owners = nil
		for _, o := range owners {
			q.Owners = append(q.Owners, wire.DescribeDelegationTokenRequestOwner{PrincipalType: "User", PrincipalName: o})
		}
		return len(ask[*wire.DescribeDelegationTokenResponse](r, q, 3).Tokens)
	}
	if a, b, c, d := sees(bob), sees(eve), sees(kim), sees(kim, "bob"); a != 1 || b != 0 || c != 2 || d != 1 {
		t.Errorf("bob sees %d tokens, eve %d, kim %d and %d of bob's", a, b, c, d)
	}
	id := partsOf(b).core.Topics.NewID()
	setACLs(t, b, catalog.SetACLs{Add: []catalog.ACL{{ID: id, Resource: access.User, Pattern: access.Literal,
		Name: "User:bob", Principal: "User:eve", Host: access.Anything, Operation: access.DescribeTokens, Allow: true}}})
	if n := sees(eve); n != 1 {
		t.Errorf("who may describe bob's tokens sees %d", n)
	}
	stop()
	for _, text := range []string{string(secret.Hmac), base64.StdEncoding.EncodeToString(secret.Hmac), hex.EncodeToString(secret.Hmac), "geheim"} {
		if strings.Contains(audit.String(), text) {
			t.Error("the audit tells a secret")
		}
	}
	if !strings.Contains(audit.String(), "delegation token "+secret.TokenId+" made") {
		t.Errorf("the audit does not tell of the token:\n%s", &audit)
	}
}

// TestAnotherKeyEndsTokens: with another secret key, or none, older tokens are not taken.
func TestAnotherKeyEndsTokens(t *testing.T) {
	dir := t.TempDir()
	b, stop := startBroker(t, dir, tokenLogins(t))
	made := loggedIn(t, b, "bob").makeToken("", "", 0)
	for _, key := range []string{"geheim", "another", ""} {
		stop()
		b, stop = startBroker(t, dir, tokenLogins(t, "delegation.token.secret.key="+key))
		auth := scram.Auth{User: made.TokenId, Pass: base64.StdEncoding.EncodeToString(made.Hmac), IsToken: true}
		cl := kadm.NewClient(newClient(t, b, kgo.SASL(auth.AsSha512Mechanism()), kgo.RequestRetries(0), kgo.RetryTimeout(time.Second)))
		if _, err := cl.BrokerMetadata(testContext(t)); (err == nil) != (key == "geheim") {
			t.Errorf("with the key %q: %v", key, err)
		}
	}
}

// TestNoDelegationTokens: a cluster without a secret key has none.
func TestNoDelegationTokens(t *testing.T) {
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="bob";`
	b, _ := startBroker(t, t.TempDir(), loginConfig(t, "listener.name.sasl_plaintext.plain.sasl.jaas.config="+jaas))
	r := loggedIn(t, b, "bob")
	for name, code := range map[string]wire.ErrorCode{
		"create":   r.makeToken("", "", 0).ErrorCode,
		"renew":    ask[*wire.RenewDelegationTokenResponse](r, &wire.RenewDelegationTokenRequest{}, 2).ErrorCode,
		"expire":   ask[*wire.ExpireDelegationTokenResponse](r, &wire.ExpireDelegationTokenRequest{}, 2).ErrorCode,
		"describe": ask[*wire.DescribeDelegationTokenResponse](r, &wire.DescribeDelegationTokenRequest{}, 3).ErrorCode,
	} {
		if code != wire.ErrDelegationTokenAuthDisabled {
			t.Errorf("%s: got %v, want DELEGATION_TOKEN_AUTH_DISABLED", name, code)
		}
	}
}
