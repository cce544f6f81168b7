package login

import (
	"slices"
	"time"

	"millrace/node/access"
	"millrace/node/catalog"
)

// Exchange is one SASL authentication with one mechanism. It is owned by one connection.
type Exchange interface {
	// Step processes the client's next token. The exchange ends when it returns an identity or a refusal.
	Step(w *World, token []byte) (answer []byte, who *Identity, refusal *Refusal)
}

// Identity is an authenticated user.
type Identity struct {
	User string
	// Groups are the groups that a bearer token names, without "Group:". Other credentials have none.
	Groups []string
	// GroupsUnknown means that the user of a token may be in further groups.
	GroupsUnknown bool
	// Expires is the wall-clock expiry of the credential; zero means never.
	Expires time.Time
	// Token is the ID of the delegation token that the user authenticated with, or "".
	Token string
	// SigningKey identifies the key that signed a bearer token, for KeySet.Has. Other credentials have none.
	SigningKey string
}

// Principals returns the names that ACLs can match: the user, then its groups.
func (i *Identity) Principals() []string {
	all := access.Principals(i.User, i.Groups)
	if i.GroupsUnknown {
		all = append(all, access.UnknownGroups)
	}
	return all
}

// Refuse returns an exchange that rejects every client with the given message.
func Refuse(told string) Exchange { return refusing(told) }

type refusing string

func (r refusing) Step(*World, []byte) ([]byte, *Identity, *Refusal) {
	return nil, nil, &Refusal{Told: string(r), Why: string(r)}
}

// Refusal is an authentication failure.
type Refusal struct {
	// Told is the message for the client. If it is empty, a generic message is used, so as not to reveal
	// which users exist.
	Told string
	// Why is the reason for the broker's log. It contains no secrets.
	Why string
}

// World supplies the credentials, clock and randomness of an exchange.
type World struct {
	Image *catalog.Image
	// Static maps the users in sasl.jaas.config to their passwords.
	Static map[string]string
	// Excluded names the stored users that this listener does not accept.
	Excluded []string
	// Tokens configures the validation of bearer tokens; nil if OAUTHBEARER is not enabled.
	Tokens *Tokens
	// TokenKey is the secret key for delegation tokens. If it is empty, none is accepted.
	TokenKey string
	// Now is the wall clock.
	Now time.Time
	// Nonce returns an unpredictable string of printable characters without a comma.
	Nonce func() string
	// Verify does the work of Matches, and may cache successful results.
	Verify func(user string, c *catalog.Credential, password string) bool
}

// stored finds a user of the catalog that the listener accepts.
func (w *World) stored(name string) (*catalog.User, bool) {
	if slices.Contains(w.Excluded, name) {
		return nil, false
	}
	return w.Image.User(name)
}

// New starts an exchange, or returns nil if the mechanism is unknown.
func New(mechanism string) Exchange {
	switch mechanism {
	case Plain:
		return plain{}
	case SCRAMSHA256:
		return &scram{mechanism: catalog.SCRAMSHA256}
	case SCRAMSHA512:
		return &scram{mechanism: catalog.SCRAMSHA512}
	case OAuth:
		return &bearer{}
	}
	return nil
}
