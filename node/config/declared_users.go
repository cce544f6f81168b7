package config

// DeclaredUsers is a set of credentials from a broker's environment. Package rollout decides when it is applied.
type DeclaredUsers struct {
	// Source is the variable that names the users. It identifies the set's predecessors.
	Source string
	Users  []DeclaredUser
	// Complete means that the source was given, so that a user whom it does not list has been removed.
	Complete bool
}

// DeclaredUser is a user with its password.
type DeclaredUser struct {
	Name, Password string
	// Listeners, unless it is empty, names the only listeners of this broker that accept the user.
	Listeners []string
}
