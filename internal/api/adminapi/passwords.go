package adminapi

// CallComparePasswords tells a client that may set passwords whether users have certain ones, which it does not send.
// A first call returns the salts, from which the client computes the digests of a second.
const CallComparePasswords Call[PasswordComparison, PasswordComparison] = "users.compare"

// PasswordComparison is the request and the response. The response omits the users that do not exist.
type PasswordComparison struct {
	Users map[string][]ComparedCredential `json:"users"`
}

// ComparedCredential is one SCRAM credential of a user.
type ComparedCredential struct {
	// Mechanism is Kafka's number: 1 for SCRAM-SHA-256, and 2 for SCRAM-SHA-512.
	Mechanism  int8   `json:"mechanism"`
	Salt       []byte `json:"salt,omitempty"`
	Iterations int32  `json:"iterations,omitempty"`
	// Digest is the SHA-256 of the stored key that the client expects. Only requests have it.
	Digest []byte `json:"digest,omitempty"`
	// Matches reports whether the request had the right digest.
	Matches bool `json:"matches,omitempty"`
}
