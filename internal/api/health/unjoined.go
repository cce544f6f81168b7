package health

import (
	"fmt"
	"time"
)

// Unjoined is a broker that runs, but has not joined the cluster since `millrace recover controllers`.
type Unjoined struct {
	Broker int32
	// Refuses is set if it will not follow the recovery, and Linked if it already does.
	Refuses, Linked bool
	// Left is the longest time for which it should still wait, if neither is set.
	Left time.Duration
}

// Problem returns what replaces the report that the broker is down.
func (u Unjoined) Problem() Problem {
	state, action := u.describe()
	p := BrokerDown.Because(OnBroker(u.Broker), state, "the metadata comes from `millrace recover controllers`, "+
		"which a broker follows only after its own controller quorum has stayed down")
	p.Action = action
	return p
}

// Refusal returns why the broker's directory cannot be declared lost.
func (u Unjoined) Refusal() string {
	state, action := u.describe()
	return fmt.Sprintf("%s; %s; to give up its records nevertheless, stop it first, and retry after ten seconds",
		state, action)
}

func (u Unjoined) describe() (state, action string) {
	state = fmt.Sprintf("broker %d is running, and waits to follow the recovery", u.Broker)
	switch {
	case u.Refuses:
		return fmt.Sprintf("broker %d is running, but does not accept this recovery", u.Broker),
			"choose one side, and stop the brokers of the other (docs/recovering.md#a-recovery-was-refused)"
	case u.Linked:
		return fmt.Sprintf("broker %d is running, and has yet to register after the recovery", u.Broker),
			"wait for it; if that lasts, see its log"
	case u.Left < time.Second:
		return state, "it should have joined by now: see its log and /readyz"
	}
	return state, fmt.Sprintf("keep it running: it joins within about %v", u.Left.Round(time.Second))
}
