package admin

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/foreigntext"
	"millrace/node/config"
)

// groupBoundHint names the broker config whose bound a change of a group config has crossed, since Kafka's message gives
// only the numbers. It returns "" for other messages.
func groupBoundHint(message *string, changes []ConfigChange) string {
	if message == nil {
		return ""
	}
	name, minimum, ok := foreigntext.GroupConfigOutOfRange(*message)
	at := slices.IndexFunc(changes, func(c ConfigChange) bool { return c.Name == name && c.Value != nil })
	if !ok || at < 0 {
		return ""
	}
	value, bound := *changes[at].Value, ".max."
	if configNumber(value) < minimum {
		bound = ".min."
	}
	protocol, rest, _ := strings.Cut(name, ".")
	key := config.BrokerKey("group." + protocol + bound + strings.TrimPrefix(rest, "num."))
	if key == nil {
		return ""
	}
	hint := "the broker config " + key.Name + " sets this limit"
	_, err := key.Canonical(value)
	if invalid, ok := errors.AsType[*config.Invalid](err); ok {
		hint += ", and cannot be " + value + " either (" + invalid.Why + ")"
	}
	return hint
}

// TinySize shows the meaning of a size or byte rate that has almost certainly lost its unit, or returns "". per is ""
// or "/s".
func TinySize(what string, bytes float64, per string) string {
	if bytes <= 0 || bytes >= 1000 {
		return ""
	}
	return fmt.Sprintf("%s is only %v B%s, since a number without a unit counts bytes; for megabytes, write %[2]vMB",
		what, bytes, per)
}
