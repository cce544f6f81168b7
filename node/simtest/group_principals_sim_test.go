package simtest_test

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/login"
	"millrace/sim/client"
)

// TestGroupPrincipals has a user re-authenticate on open connections, each time with other groups or
// without the claim. What it may write, and the group
// in the audit log, must follow from its latest token.
func TestGroupPrincipals(t *testing.T) {
	for seed := range seedsOf(3) {
		if err := runGroupPrincipals(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// simIssuer signs tokens with a fixed key. It implements login.Keys.
type simIssuer struct {
	key ed25519.PrivateKey
	set *login.KeySet
}

func newSimIssuer() (*simIssuer, error) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	document, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), Use: "sig"}}})
	if err != nil {
		return nil, err
	}
	set, err := login.ParseKeys(document)
	return &simIssuer{key, set}, err
}

func (i *simIssuer) Load() *login.KeySet { return i.set }
func (i *simIssuer) Missing()            {}

func (i *simIssuer) login(now time.Time, user string, groups ...string) client.Login {
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: i.key}, nil)
	token, _ := jwt.Signed(signer).Claims(map[string]any{
		"iss": "issuer", "aud": "kafka", "sub": user, "iat": now.Add(-time.Hour).Unix(), "exp": now.Add(time.Hour).Unix(),
		"realm": map[string]any{"groups": groups},
	}).Serialize()
	return client.Login{Mechanism: login.OAuth, Password: token}
}

type groupsRun struct {
	*rightsRun
	issuer *simIssuer
	audit  []node.AuditLine
}

func runGroupPrincipals(seed uint64) error {
	issuer, err := newSimIssuer()
	if err != nil {
		return err
	}
	x := &groupsRun{issuer: issuer}
	oauth := &config.OAuthTokens{Issuer: "issuer", Audiences: []string{"kafka"}, Subject: "sub", GroupClaims: []string{"realm.groups"}}
	x.rightsRun = &rightsRun{simBrokers: newSimBrokers(seed, 10*time.Minute, 1, node.Config{
		Listeners: []node.Listener{{Name: "CLIENTS", Protocol: config.SASLPlaintext, Listen: "n1:9092", Keys: issuer,
			SASL: config.SASL{Mechanisms: []string{login.OAuth}, OAuth: oauth}}},
		Properties: map[string]string{
			"authorizer.class.name": config.StandardAuthorizer, "super.users": "Group:admins", "delegation.token.secret.key": "key",
		},
		Audit: func(text []byte) {
			var l node.AuditLine
			_ = json.Unmarshal(text, &l) // wantAudit finds no line then
			x.audit = append(x.audit, l)
		},
	})}
	x.draws = x.world.Draws("groups")
	return x.drive(5*time.Second, x.run)
}

func (x *groupsRun) client(name string, l client.Login) *client.Client {
	return client.New(x.h, client.Options{Name: name, Brokers: x.listens, Timeout: 5 * time.Second, Violated: x.world.Fail, Login: &l})
}

func (x *groupsRun) run() error {
	x.c = x.client("admin", x.issuer.login(x.h.Clock.Wall(), "root", "admins"))
	write := func(group, topic string, allow bool) access.Entry {
		return access.Entry{Resource: access.Topic, Pattern: access.Literal, Name: topic, Principal: "Group:" + group, Host: access.Anywhere,
			Operation: access.Write, Allow: allow}
	}
	acls := []access.Entry{write("eng", "code", true), write("finance", "pay", true), write("guests", "pay", false),
		write("guests", "news", false)}
	for _, topic := range []string{"news", "chat"} {
		forAll := write("", topic, true)
		forAll.Principal = access.Everybody
		acls = append(acls, forAll)
	}
	err := errors.Join(x.createTopic("code", 1), x.createTopic("pay", 1), x.createTopic("news", 1), x.createTopic("chat", 1),
		x.send(acls, nil))
	if err != nil {
		return err
	}
	bob := x.client("bob", x.issuer.login(x.h.Clock.Wall(), "bob"))
	defer bob.Close()
	for range 40 {
		groups := slices.DeleteFunc([]string{"a", "eng", "f", "finance", "guests", "z"}, func(string) bool { return x.below(2) == 0 })
		if x.below(4) == 0 {
			groups = nil // the claim is null
		}
		x.h.Clock.Sleep(2 * time.Second)
		if err := client.LogIn(bob, x.listens[0], x.issuer.login(x.h.Clock.Wall(), "bob", groups...)); err != nil {
			return err
		}
		if err := x.checkMember(bob, groups); err != nil {
			return fmt.Errorf("in the groups %v: %w", groups, err)
		}
	}
	return errors.Join(x.wantAudit("changed", "User:root", "code", "Group:admins"), x.wantAudit("refused", "User:bob", "pay", "Group:guests"),
		x.wantAudit("refused", "User:bob", "code", ""))
}

func (x *groupsRun) checkMember(bob *client.Client, groups []string) error {
	in := func(group string) bool { return slices.Contains(groups, group) }
	for i, allowed := range []bool{in("eng"), in("finance") && !in("guests"), groups != nil && !in("guests"), true} {
		topic, want := []string{"code", "pay", "news", "chat"}[i], wire.ErrTopicAuthorizationFailed
		if allowed {
			want = wire.ErrNone
		}
		if got := x.produceTime(bob, topic); got != want {
			return fmt.Errorf("write to %s: got %v, want %v", topic, got, want)
		}
	}
	response, err := bob.Do(x.listens[0], wire.NewCreateDelegationTokenRequest())
	if err != nil {
		return err
	}
	if got := response.(*wire.CreateDelegationTokenResponse).ErrorCode; (got == wire.ErrNone) != (groups != nil && len(groups) == 0) {
		return fmt.Errorf("create a delegation token: got %v, want one only with an empty claim", got)
	}
	return nil
}

func (x *groupsRun) wantAudit(event, user, resource, group string) error {
	for _, l := range x.audit {
		if l.Event == event && l.User == user && l.Resource == resource && l.Group == group {
			return nil
		}
	}
	return fmt.Errorf("got the audit log %+v, want %s of %s on %s with the group %q", x.audit, event, user, resource, group)
}
