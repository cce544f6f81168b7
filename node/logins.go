package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash/fnv"
	"io"
	"log/slog"
	"slices"
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/login"
)

// admission is how far a client has come that must log in. It belongs to the connection's read task.
type admission struct {
	sasl   *config.SASL
	tokens *login.Tokens
	// exchange is the login that is under way, nil when there is none. mechanism is that of the last one.
	exchange  login.Exchange
	mechanism string
	// known says that the client has logged in, failed that it tried in vain: nothing is heard of it any more.
	known, failed bool
	// bare says that tokens come without requests around them, until the client is known.
	bare bool
	// ends is when the client must have logged in again, again when it last began to.
	ends, again host.Instant
}

// tellUsers says at the start that nobody can log in by a password of the cluster's: its first users come with a new one only.
func tellUsers(image *catalog.Image, first []catalog.User, log *slog.Logger) {
	if len(first) > 0 && image.ClusterID != "" && image.Users.Len() == 0 {
		log.Warn("the data is older than its first users, so there are none who could log in: start without --secure, "+
			"add the administrator with `millrace secure client NAME --client-config /dev/null`, and start as now", "name", first[0].Name)
	}
}

// betweenLogins is the time that must pass before a client can log in once more, as in Kafka.
const betweenLogins = time.Second

// admits says whether a request can be served, as far as the client has come.
func (a *admission) admits(key int16, now host.Instant) error {
	switch {
	case a.failed:
		return fmt.Errorf("the login has failed")
	case key == wire.KeySaslHandshake:
		return nil
	case a.exchange != nil && key != wire.KeySaslAuthenticate:
		return fmt.Errorf("a login is under way")
	case a.exchange == nil && !a.known && key != wire.KeyApiVersions:
		return fmt.Errorf("the client has not logged in")
	case a.exchange == nil && a.known && now >= a.ends:
		return fmt.Errorf("the session is over, and the client has not logged in again")
	}
	return nil
}

// beforeLogin says of an API that it serves clients that have not logged in.
func beforeLogin(key int16) bool {
	return key == wire.KeySaslHandshake || key == wire.KeyApiVersions || key == wire.KeySaslAuthenticate
}

// sessionClock is the clock by which sessions end. The wall clock may jump.
func (b *Broker) sessionClock() host.Instant { return b.host.Clock.Now() }

// stepped is what came of a client's token.
type stepped struct {
	answer []byte
	// lifetime is how long the session lasts that has begun; 0: for ever, or none has begun.
	lifetime time.Duration
	// told is why the client is not let in, "" when it is, or has to say more.
	told string
}

// step takes a token of a client that logs in. When it returns the next request is judged by what came of it.
func step(b *Broker, c *server.Connection, k *client, token []byte) stepped {
	a := k.login
	world := &login.World{Image: b.set.Catalog(), Static: a.sasl.Users, Tokens: a.tokens, TokenKey: b.tokenSetting("secret.key"),
		Now: b.host.Clock.Wall(), Nonce: b.logins.nonce, Verify: b.logins.verify}
	answer, who, refusal := a.exchange.Step(world, token)
	if refusal == nil && who != nil && a.known && k.who.User() != userPrincipal(who.User) {
		told := fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", k.who.User()[len("User:"):], who.User)
		refusal = &login.Refusal{Told: told, Why: told}
	}
	switch {
	case refusal != nil:
		a.failed = true
		b.loginFailed(c, a.mechanism, refusal.Why)
		if refusal.Told == "" {
			refusal.Told = fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", a.attempt(), a.mechanism)
		}
		return stepped{told: refusal.Told}
	case who == nil:
		return stepped{answer: answer}
	}
	k.who = &access.Who{Principals: []string{userPrincipal(who.User)}, Host: k.who.Host, Token: who.Token}
	a.exchange, a.known, a.bare, a.ends = nil, true, false, host.Never
	lifetime := a.lifetime(who, world.Now)
	if lifetime > 0 {
		a.ends = b.sessionClock().Add(lifetime)
	}
	c.Known()
	return stepped{answer: answer, lifetime: lifetime}
}

func userPrincipal(name string) string { return "User:" + name }

func (a *admission) attempt() string {
	if a.known {
		return "re-authentication"
	}
	return "authentication"
}

// lifetime is how long a session lasts: as long as the listener allows and the credential holds, but a millisecond at least,
// since 0 is for ever.
func (a *admission) lifetime(who *login.Identity, now time.Time) time.Duration {
	longest := a.sasl.Sessions[a.mechanism]
	if who.Expires.IsZero() {
		return longest
	}
	left := max(who.Expires.Sub(now), time.Millisecond)
	if longest > 0 {
		return min(longest, left)
	}
	return left
}

// logins is what the broker needs for the logins of all clients. Any task may use it.
type logins struct {
	host host.Host
	key  [32]byte
	// right are passwords that were right, each in the place that its user's name gives. Who comes later takes the place.
	right []*host.Snapshot[rightPassword]
}

// rightPassword says that a password was right, as long as the credential is the same.
type rightPassword struct {
	credential *catalog.Credential
	mac        []byte
}

// rightPasswords is how many are remembered.
const rightPasswords = 1024

func newLogins(h host.Host, listeners []Listener) (*logins, error) {
	l := &logins{host: h}
	if !slices.ContainsFunc(listeners, func(l Listener) bool { return l.Protocol.Login() }) {
		return l, nil
	}
	if _, err := io.ReadFull(h.Secure, l.key[:]); err != nil {
		return nil, fmt.Errorf("draw a key for logins: %w", err)
	}
	for range rightPasswords {
		l.right = append(l.right, host.NewSnapshot[rightPassword](h.Tasks, nil))
	}
	return l, nil
}

// nonce draws 24 printable characters. If the source fails they are none, and the login fails.
func (l *logins) nonce() string {
	var b [18]byte
	if _, err := io.ReadFull(l.host.Secure, b[:]); err != nil {
		l.host.Log.Error("draw a nonce", "error", err)
		return ""
	}
	return base64.RawStdEncoding.EncodeToString(b[:])
}

// verify is login.Matches, which takes a millisecond. What was right before is right at once: many clients may come back
// together.
func (l *logins) verify(user string, c *catalog.Credential, password string) bool {
	m := hmac.New(sha256.New, l.key[:])
	fmt.Fprintf(m, "%d %s %s", len(user), user, password)
	mac := m.Sum(nil)
	h := fnv.New32a()
	fmt.Fprintf(h, "%d %s", c.Mechanism, user)
	place := l.right[h.Sum32()%rightPasswords]
	if p := place.Load(); p != nil && p.credential == c && hmac.Equal(p.mac, mac) {
		return true
	}
	right := false
	l.host.Tasks.Compute("login", int(c.Iterations)*computePerIteration, func() { right = login.Matches(c, password) })
	if right {
		place.Store(&rightPassword{c, mac})
	}
	return right
}

// computePerIteration is the cost of an iteration, as Tasks.Compute counts it.
const computePerIteration = 256
