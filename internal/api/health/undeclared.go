package health

import "fmt"

// Undeclared is a user or a password that is in force, although no running broker declares it any more.
type Undeclared struct {
	// What names the credential, and Source the variable or the file that has declared it.
	What, Source string
	// Command has the arguments of the millrace command that ends it.
	Command string
}

// Problem returns the problem of the broker whose start has left the credential in force.
func (u Undeclared) Problem(broker int32) Problem {
	message := fmt.Sprintf("%s is in force, but no running broker declares it; `millrace %s` ends that", u.What, u.Command)
	cause := fmt.Sprintf("broker %d has started with an earlier version of %s, and is not known to have had the latest one before",
		broker, u.Source)
	return UndeclaredCredential.Because(OnBroker(broker), message, cause)
}
