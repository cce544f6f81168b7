package faultrule

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
)

// Action is what a rule does to a request.
type Action string

// The actions.
const (
	Error        Action = "error"         // the request is not applied, and the response has Rule.Error
	Delay        Action = "delay"         // the request is applied, and the response is held for Rule.Delay
	DropRequest  Action = "drop-request"  // the request is not applied, and the connection closes
	DropResponse Action = "drop-response" // the request is applied, and the connection closes instead of responding
)

// Rule selects requests and says what happens to them. Rules are tried in the order in which they were added, and a request
// that one of them hits is not shown to the later ones.
type Rule struct {
	// API is a name such as "Produce". Topic matches requests that name the topic, also by its id. Empty fields match all.
	API, Topic, ClientID string
	// Broker is a broker's id, or 0 for all.
	Broker int32
	// Nth is the first matching request that is hit, counted from 1. Times limits the hits; 0 is no limit.
	Nth, Times int
	// Chance is the probability of a hit, up to 1. 0 means always.
	Chance float64
	// Action may be left empty if Error or Delay implies it.
	Action Action
	// Error is the name of an error code, such as "NOT_LEADER_OR_FOLLOWER".
	Error string
	// Delay holds the response. With a drop, it is how long the connection is silent before it closes.
	Delay time.Duration
	// Force allows an error that the API never returns.
	Force bool
}

// Status is a rule, with its names as Kafka spells them, and what it has done.
type Status struct {
	ID int
	Rule
	// Matches counts the requests that the rule selected until it had hit Times of them, and Hits those that it acted on.
	Matches, Hits int
}

// Errors returns the sorted names of the errors that an API can return.
func Errors(api string) ([]string, error) {
	a, err := lookupAPI(api)
	if err != nil {
		return nil, err
	}
	return a.errorNames(), nil
}

// APIs returns the names of the APIs that a rule can select, in the order of their keys.
func APIs() []string {
	var names []string
	for _, a := range wire.APIs() {
		if table()[a.Key] != nil {
			names = append(names, a.Name)
		}
	}
	return names
}

func lookupAPI(name string) (*api, error) {
	for _, a := range wire.APIs() {
		if known := table()[a.Key]; known != nil && strings.EqualFold(a.Name, name) {
			return known, nil
		}
	}
	return nil, fmt.Errorf("unknown API %q; the APIs are %s", name, strings.Join(APIs(), ", "))
}

// lookupCode returns ErrNone for an unknown name.
func lookupCode(name string) wire.ErrorCode {
	for code := wire.ErrUnknownServerError; code <= wire.ErrControllerIdNotRegistered; code++ {
		if strings.EqualFold(code.String(), name) {
			return code
		}
	}
	return wire.ErrNone
}

// compile validates a rule and resolves its names.
func compile(r Rule) (*rule, error) {
	switch {
	case r.Action == "" && r.Error != "":
		r.Action = Error
	case r.Action == "" && r.Delay != 0:
		r.Action = Delay
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	c := &rule{Rule: r, removed: make(chan struct{})}
	if r.API != "" {
		var err error
		if c.api, err = lookupAPI(r.API); err != nil {
			return nil, err
		}
		c.API = wire.Name(c.api.key)
		if r.Topic != "" && len(c.api.topics) == 0 {
			return nil, fmt.Errorf("a rule for %s cannot select a topic; select a client id instead", c.API)
		}
	}
	if r.Action == Error {
		return c, c.resolveError()
	}
	return c, nil
}

func (r Rule) check() error {
	switch {
	case !slices.Contains([]Action{Error, Delay, DropRequest, DropResponse}, r.Action):
		return fmt.Errorf("the action is %q; it must be error, delay, drop-request or drop-response", r.Action)
	case r.Broker < 0 || r.Nth < 0 || r.Times < 0 || r.Delay < 0:
		return errors.New("broker, nth, times and delay must not be negative")
	case !(r.Chance >= 0 && r.Chance <= 1):
		return fmt.Errorf("the chance is %v; it must be between 0 and 1", r.Chance)
	case r.Action == Delay && r.Delay == 0:
		return errors.New("the action delay needs a delay")
	case r.Action == Error && r.Error == "":
		return errors.New("the action error needs an error, such as NOT_LEADER_OR_FOLLOWER")
	case r.Action != Error && (r.Error != "" || r.Force):
		return fmt.Errorf("error and force belong to the action error, not to %s", r.Action)
	}
	return nil
}

func (r *rule) resolveError() error {
	if r.code = lookupCode(r.Error); r.code == wire.ErrNone {
		if r.api != nil {
			return fmt.Errorf("unknown error %q; %s can return %s", r.Error, r.API, strings.Join(r.api.errorNames(), ", "))
		}
		return fmt.Errorf("unknown error %q; use Kafka's name, such as NOT_LEADER_OR_FOLLOWER", r.Error)
	}
	r.Error = r.code.String()
	if r.api != nil {
		if r.api.place(r.code, r.Force) == nil {
			return fmt.Errorf("%s never returns %s (force injects it anyway); it can return %s", r.API, r.Error, strings.Join(r.api.errorNames(), ", "))
		}
		return nil
	}
	for _, a := range table() {
		if a.place(r.code, r.Force) != nil && (r.Topic == "" || len(a.topics) > 0) {
			return nil
		}
	}
	return fmt.Errorf("no API that the rule selects returns %s (force injects it anyway)", r.Error)
}
