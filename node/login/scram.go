package login

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// scram is SCRAM without channel binding (RFC 5802).
//
//	client   n,,n=USER,r=CLIENT NONCE[,tokenauth=true]
//	server   r=CLIENT NONCE SERVER NONCE,s=SALT,i=ITERATIONS
//	client   c=biws,r=BOTH NONCES,p=PROOF
//	server   v=SIGNATURE
//
// The state between the two messages has a fixed size and refers to no part of the first, since the client is not authenticated.
type scram struct {
	mechanism  catalog.Mechanism
	credential catalog.Credential
	// who is nil if the user does not exist.
	who *Identity
	// name is the start of the user name, for the log.
	name string
	// clientSignature and serverSignature have consumed the first two messages; nil before.
	clientSignature, serverSignature hash.Hash
	nonceDigest                      [sha256.Size]byte
	nonceLength                      int
}

const (
	// maxMessage limits a client's message. It allows for the longest user name that the protocol can create.
	maxMessage = 128 << 10
	// maxNonce limits the client's nonce, which the response repeats. Clients send about 30 bytes.
	maxNonce = 4 << 10
	// loggedName is how many bytes of a user name are kept for the log.
	loggedName = 256
)

// otherName is the error for a client whose authorization ID differs from its user name.
const otherName = "Authentication failed: Client requested an authorization id that is different from username"

func (s *scram) Step(w *World, token []byte) ([]byte, *Identity, *Refusal) {
	if len(token) > maxMessage {
		return nil, nil, &Refusal{Why: fmt.Sprintf("the client's message is longer than %d bytes", maxMessage)}
	}
	if s.clientSignature == nil {
		answer, refusal := s.first(w, string(token))
		return answer, nil, refusal
	}
	return s.last(string(token))
}

func malformed(what string) *Refusal { return &Refusal{Why: "the client's " + what + " is malformed"} }

func (s *scram) first(w *World, message string) ([]byte, *Refusal) {
	flag, rest, _ := strings.Cut(message, ",")
	as, bare, ok := strings.Cut(rest, ",")
	if !ok || (flag != "n" && flag != "y") {
		return nil, malformed("first message")
	}
	fields, ok := attributes(bare)
	if len(fields) > 0 && fields[0].name == "m" { // reserved, and ignored as in Kafka
		fields = fields[1:]
	}
	if !ok || len(fields) < 2 || fields[0].name != "n" || fields[1].name != "r" || !printable(fields[1].value) {
		return nil, malformed("first message")
	}
	if len(fields[1].value) > maxNonce {
		return nil, &Refusal{Why: fmt.Sprintf("the client's nonce is longer than %d bytes", maxNonce)}
	}
	name, ok := saslName(fields[0].value)
	if !ok {
		return nil, malformed("user name")
	}
	if as != "" {
		if as, ok = saslName(strings.TrimPrefix(as, "a=")); !ok || as != name {
			return nil, &Refusal{Told: otherName, Why: otherName}
		}
	}
	s.name = strings.Clone(name[:min(len(name), loggedName)])
	s.credential = w.madeUp(name, s.mechanism)
	if slices.ContainsFunc(fields[2:], func(a attribute) bool { return a.name == "tokenauth" && strings.EqualFold(a.value, "true") }) {
		s.byToken(w, name)
	} else if u, ok := w.stored(name); ok {
		if c, ok := u.Credential(s.mechanism); ok {
			s.credential, s.who = *c, &Identity{User: u.Name}
		}
	}
	own := w.Nonce()
	if own == "" {
		return nil, &Refusal{Why: "failed to generate a nonce"}
	}
	nonce := fields[1].value + own
	s.nonceDigest, s.nonceLength = sha256.Sum256([]byte(nonce)), len(nonce)
	offered := fmt.Sprintf("r=%s,s=%s,i=%d", nonce, base64.StdEncoding.EncodeToString(s.credential.Salt), s.credential.Iterations)
	h := hashOf(s.mechanism)
	s.clientSignature, s.serverSignature = hmac.New(h, s.credential.StoredKey), hmac.New(h, s.credential.ServerKey)
	s.sign(bare + "," + offered + ",")
	return []byte(offered), nil
}

// sign adds a part of the RFC's AuthMessage to both signatures.
func (s *scram) sign(part string) {
	s.clientSignature.Write([]byte(part))
	s.serverSignature.Write([]byte(part))
}

// byToken takes the name for the id of a delegation token, by which its owner comes.
func (s *scram) byToken(w *World, name string) {
	t, ok := w.validToken(name)
	if !ok {
		return
	}
	if i := slices.IndexFunc(t.Credentials, func(c catalog.Credential) bool { return c.Mechanism == s.mechanism }); i >= 0 {
		s.credential = t.Credentials[i]
		s.who = &Identity{User: strings.TrimPrefix(t.Owner, "User:"), Expires: time.UnixMilli(t.Expires), Token: t.ID}
	}
}

// validToken finds a delegation token that has not expired, and was issued with the current key.
func (w *World) validToken(id string) (*catalog.Token, bool) {
	t, ok := w.Image.Tokens.Get(ordered.String(id))
	return t, ok && w.Now.UnixMilli() < t.Expires && w.TokenKey != "" && hmac.Equal(t.Secret, TokenSecret(w.TokenKey, t.ID))
}

// TokenSecret derives the secret (HMAC) of a delegation token as Kafka does.
func TokenSecret(key, id string) []byte { return mac(sha512.New, []byte(key), []byte(id)) }

func (s *scram) last(message string) ([]byte, *Identity, *Refusal) {
	at := strings.LastIndex(message, ",p=")
	if at < 0 {
		return nil, nil, malformed("final message")
	}
	without := message[:at]
	proof, err := base64.StdEncoding.DecodeString(message[at+len(",p="):])
	fields, ok := attributes(without)
	if err != nil || !ok || len(fields) < 2 || fields[0].name != "c" || fields[1].name != "r" {
		return nil, nil, malformed("final message")
	}
	// librdkafka 2.0 has its own nonce twice there, and Kafka lets it pass.
	if r := fields[1].value; len(r) < s.nonceLength || sha256.Sum256([]byte(r[len(r)-s.nonceLength:])) != s.nonceDigest {
		return nil, nil, &Refusal{Why: "nonce mismatch in the client's final message"}
	}
	h := hashOf(s.mechanism)
	s.sign(without)
	key := s.clientSignature.Sum(nil)
	if len(proof) != len(key) {
		return nil, nil, malformed("proof")
	}
	for i := range key {
		key[i] ^= proof[i]
	}
	if !hmac.Equal(digest(h, key), s.credential.StoredKey) || s.who == nil {
		return nil, nil, &Refusal{Why: fmt.Sprintf("wrong password for user %.100q, or the user has no %s credential", s.name, MechanismName(s.mechanism))}
	}
	return []byte("v=" + base64.StdEncoding.EncodeToString(s.serverSignature.Sum(nil))), s.who, nil
}

// madeUp is a credential for a name that nobody has, or that has none for the mechanism; 0 is any. It stays the same as long
// as nothing changes, and looks like that of the first user who has one. Nobody knows its password.
func (w *World) madeUp(name string, m catalog.Mechanism) catalog.Credential {
	like := catalog.Credential{Mechanism: max(m, catalog.SCRAMSHA256), Iterations: LeastIterations, Salt: bytes.Repeat([]byte("0"), usualSalt)}
	looked := 0
	for _, u := range w.Image.Users.All {
		if m == 0 {
			like = u.Credentials[0]
			break
		}
		if c, ok := u.Credential(m); ok {
			like = *c
			break
		}
		if looked++; looked == maxUsersSearched {
			break
		}
	}
	random := func(what string, n int) []byte {
		var b []byte
		for i := byte(0); len(b) < n; i++ {
			b = append(b, mac(sha256.New, w.Image.LoginSecret[:], []byte{i}, []byte(what), []byte(name))...)
		}
		return b[:n]
	}
	salt := random("salt", len(like.Salt))
	if !slices.ContainsFunc(like.Salt, func(c byte) bool { return strings.IndexByte(kafkasSalt, c) < 0 }) {
		for i := range salt {
			salt[i] = kafkasSalt[int(salt[i])%len(kafkasSalt)]
		}
	}
	return catalog.Credential{
		Mechanism: like.Mechanism, Iterations: like.Iterations, Salt: salt, StoredKey: random("key", hashOf(like.Mechanism)().Size()),
	}
}

// kafkasSalt are the characters of which Kafka's tools make salts.
const kafkasSalt = "0123456789abcdefghijklmnopqrstuvwxyz"

const (
	// usualSalt is as long as the salts of Kafka's tools.
	usualSalt = 26
	// maxUsersSearched is among how many users one with a credential for the mechanism is looked for.
	maxUsersSearched = 100
)

// attribute is a NAME=VALUE of a message.
type attribute struct{ name, value string }

func attributes(message string) ([]attribute, bool) {
	var list []attribute
	for part := range strings.SplitSeq(message, ",") {
		name, value, ok := strings.Cut(part, "=")
		if !ok || name == "" || value == "" {
			return nil, false
		}
		list = append(list, attribute{name, value})
	}
	return list, true
}

func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < 0x21 || r > 0x7e })
}

// saslName takes back what the client did to commas and equals signs.
func saslName(s string) (string, bool) {
	plain := strings.NewReplacer("=2C", ",", "=3D", "=").Replace(s)
	return plain, s != "" && strings.Count(s, "=") == strings.Count(s, "=2C")+strings.Count(s, "=3D")
}
