package trial

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/login"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	saslPort    = ":9094"
	saslSession = 2500 * time.Millisecond
	// passwordPrefix begins every password, so that a leak can be recognized.
	passwordPrefix = "do-not-log-"
)

// staticUser is in sasl.jaas.config. initialUser is created with the cluster, which unlike the API accepts a credential
// of one iteration.
var (
	staticUser  = client.Login{Mechanism: config.Plain, User: "static", Password: passwordPrefix + "static"}
	initialUser = client.Login{Mechanism: config.ScramSHA512, User: "initial", Password: passwordPrefix + "initial"}
)

func configureSASL(p *procedure, b *broker, c *node.Config) {
	addListener(c, node.Listener{Name: "SASL_PLAINTEXT", Protocol: config.SASLPlaintext, Listen: b.node.Name() + saslPort})
	maps.Copy(c.Properties, map[string]string{
		"sasl.enabled.mechanisms":     config.Plain + "," + config.ScramSHA512,
		"connections.max.reauth.ms":   fmt.Sprint(saslSession.Milliseconds()),
		"delegation.token.secret.key": passwordPrefix + "tokens",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": fmt.Sprintf(
			"org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=%q;", staticUser.User, staticUser.Password),
	})
	credential, err := login.NewCredential(catalog.SCRAMSHA512, initialUser.Password, []byte("salt"), 1)
	if err != nil {
		p.t.violate(checks.O4, "procedure sasl: create the initial user: %w", err)
	}
	c.Users = []catalog.User{{Name: initialUser.User, Credentials: []catalog.Credential{credential}}}
}

// authenticate checks that brokers serve exactly the clients with a current credential and session (O4).
func authenticate(r *round) {
	user := staticUser
	if r.d.Chance(0.7) {
		user = initialUser
	}
	expectLogin(r, user, true)
	expectLogin(r, client.Login{
		Mechanism: user.Mechanism, User: sim.Pick(r.d, user.User, "unknown"), Password: passwordPrefix,
	}, false)
	r.step("send a request without authentication", func() error {
		return withLogin(r, nil, mustDisconnect)
	})
	// Key derivation takes most of the CPU time, so a round has only one of these.
	switch r.d.Below(3) {
	case 0:
		rotatePassword(r)
	case 1:
		delegate(r, user)
	default:
		r.step("outlast a session", func() error {
			return withLogin(r, &user, func(c *client.Client) error { return outlastSession(r, c, user) })
		})
	}
}

// withLogin calls use with a client of the chosen broker's SASL listener, which never re-authenticates by itself.
func withLogin(r *round, l *client.Login, use func(*client.Client) error) error {
	addr := r.brokerAt(r.c.Any()).node.Name() + saslPort
	c := client.New(r.t.host, client.Options{Name: r.name, Brokers: []string{addr}, Login: l, Overstays: true})
	defer c.Close()
	return use(c)
}

func ping(c *client.Client) error {
	_, err := client.Listed(c, c.Any())
	return err
}

func mustDisconnect(c *client.Client) error {
	switch err := ping(c); {
	case err == nil:
		return violation("a client without a session was served")
	case !errors.Is(err, client.ErrUnanswered):
		return err
	}
	return nil
}

func expectLogin(r *round, l client.Login, valid bool) {
	r.step(fmt.Sprintf("authenticate with %+v", l), func() error {
		err := withLogin(r, &l, ping)
		if valid {
			return err
		}
		return mustRefuse(err, wire.ErrSaslAuthenticationFailed)
	})
}

// outlastSession uses a connection beyond its first session by re-authenticating, and then lets the second one expire.
func outlastSession(r *round, c *client.Client, l client.Login) error {
	if err := ping(c); err != nil {
		return err
	}
	r.t.host.Clock.Sleep(saslSession * 6 / 10)
	if err := client.LogIn(c, c.Any(), l); err != nil {
		return err
	}
	r.t.host.Clock.Sleep(saslSession * 6 / 10)
	if err := ping(c); err != nil {
		return err
	}
	r.t.host.Clock.Sleep(saslSession / 2)
	return mustDisconnect(c)
}

func rotatePassword(r *round) {
	old := client.Login{
		Mechanism: sim.Pick(r.d, config.Plain, config.ScramSHA512), User: r.name, Password: passwordPrefix + "old",
	}
	current := old
	current.Password = passwordPrefix + "new"
	alter := func(q *wire.AlterUserScramCredentialsRequest) error {
		return request(r.c, r.c.Any(), q, func(a *wire.AlterUserScramCredentialsResponse) error {
			return a.Results[0].ErrorCode.Err()
		})
	}
	for _, l := range []client.Login{old, current} {
		r.change("set the password", func() error {
			salted, err := pbkdf2.Key(sha512.New, l.Password, []byte("salt"), login.LeastIterations, sha512.Size)
			if err != nil {
				return err
			}
			return alter(&wire.AlterUserScramCredentialsRequest{
				Upsertions: []wire.AlterUserScramCredentialsRequestScramCredentialUpsertion{{
					Name: r.name, Mechanism: int8(catalog.SCRAMSHA512), Iterations: login.LeastIterations,
					Salt: []byte("salt"), SaltedPassword: salted,
				}},
			})
		})
		expectLogin(r, l, true)
	}
	expectLogin(r, old, false)
	kept := r.d.Chance(0.5)
	if !kept {
		r.change("delete the user", func() error {
			return alter(&wire.AlterUserScramCredentialsRequest{
				Deletions: []wire.AlterUserScramCredentialsRequestScramCredentialDeletion{{
					Name: r.name, Mechanism: int8(catalog.SCRAMSHA512),
				}},
			})
		})
		expectLogin(r, current, false)
	}
	r.checkNowAndLater(func() {
		query(r, &wire.DescribeUserScramCredentialsRequest{}, func(a *wire.DescribeUserScramCredentialsResponse) error {
			listed := slices.ContainsFunc(a.Results, func(x wire.DescribeUserScramCredentialsResponseResult) bool {
				return x.User == r.name
			})
			return cmp.Or(a.ErrorCode.Err(), mustEqual("the user is listed", listed, kept))
		})
	})
}

// requestAs returns an attempt that sends q as the given user.
func requestAs[R wire.Message](r *round, l client.Login, q wire.Message, check func(R) error) func() error {
	return func() error {
		return withLogin(r, &l, func(c *client.Client) error { return request(c, c.Any(), q, check) })
	}
}

func delegate(r *round, owner client.Login) {
	create, token := wire.NewCreateDelegationTokenRequest(), new(wire.CreateDelegationTokenResponse)
	r.change("create a token", requestAs(r, owner, create, func(a *wire.CreateDelegationTokenResponse) error {
		token = a
		return a.ErrorCode.Err()
	}))
	holder := client.Login{
		Mechanism: config.ScramSHA512, Token: true, User: token.TokenId, Password: base64.StdEncoding.EncodeToString(token.Hmac),
	}
	r.step("create a token with a token", requestAs(r, holder, create, func(a *wire.CreateDelegationTokenResponse) error {
		return cmp.Or(mustRefuse(a.ErrorCode.Err(), wire.ErrDelegationTokenRequestNotAllowed),
			mustEqual("the principal", a.PrincipalName, owner.User))
	}))
	var expiry int64 // 0 if the token does not exist
	renew := &wire.RenewDelegationTokenRequest{Hmac: token.Hmac, RenewPeriodMs: (10 * time.Hour).Milliseconds()}
	r.change("renew the token", requestAs(r, owner, renew, func(a *wire.RenewDelegationTokenResponse) error {
		expiry = a.ExpiryTimestampMs
		return a.ErrorCode.Err()
	}))
	if r.d.Chance(0.7) {
		expire := &wire.ExpireDelegationTokenRequest{Hmac: token.Hmac, ExpiryTimePeriodMs: -1}
		r.change("expire the token", requestAs(r, owner, expire, func(a *wire.ExpireDelegationTokenResponse) error {
			return a.ErrorCode.Err()
		}))
		expiry = 0
		expectLogin(r, holder, false)
	}
	describe := requestAs(r, owner, &wire.DescribeDelegationTokenRequest{}, func(a *wire.DescribeDelegationTokenResponse) error {
		expiries := map[string]int64{}
		for _, listed := range a.Tokens {
			expiries[listed.TokenId] = listed.ExpiryTimestamp
		}
		return cmp.Or(a.ErrorCode.Err(), mustEqual("the token's expiry", expiries[token.TokenId], expiry))
	})
	r.checkNowAndLater(func() { r.step("describe tokens", describe) })
}
