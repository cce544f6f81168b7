package adminapi

import (
	"encoding/json"
	"errors"
	"fmt"
)

// Call is the name of an operation with request type Q and response type R.
type Call[Q, R any] string

// Job is embedded in the request of an operation that can take longer than a request may. The client repeats the
// request, to the same broker, while the response has Running set.
type Job struct {
	// Token identifies one run of the operation. The client chooses it at random.
	Token string `json:"token"`
}

// JobRequest is a request that embeds Job.
type JobRequest interface{ JobToken() string }

// JobToken returns the Token.
func (j Job) JobToken() string { return j.Token }

// Validate rejects a missing token, with which a request would get the result of an earlier run.
func (j Job) Validate() error {
	if j.Token == "" {
		return errors.New("the token is missing")
	}
	return nil
}

type requestEnvelope struct {
	Call    string          `json:"call"`
	Request json.RawMessage `json:"request"`
}

type responseEnvelope struct {
	Call string `json:"call"`
	Outcome
	Response json.RawMessage `json:"response,omitempty"`
	// Unknown accompanies UNSUPPORTED_VERSION with the result of IsUnknown. A mirror's source up to 0.4.0 omits it.
	Unknown *bool `json:"unknown,omitempty"`
}

// Err returns the error of the call, or nil.
func (e *responseEnvelope) Err() error {
	err := e.Outcome.Err()
	if failure, ok := errors.AsType[*Error](err); ok && e.Unknown != nil {
		failure.unknown = *e.Unknown
	}
	return err
}

// Transport sends a payload to one broker. It returns the payload of the response, or nil if that has none.
type Transport func(payload []byte) ([]byte, error)

// Invoke makes the call once. An *Error is the broker's decision, and may come with a partial response. After any other
// error it is unknown whether the operation has run. If R embeds an Outcome, its error is returned too.
func (c Call[Q, R]) Invoke(send Transport, q *Q) (*R, error) {
	e, err := exchange(send, string(c), q)
	if err != nil {
		return nil, err
	}
	var r *R
	if len(e.Response) > 0 {
		if err := json.Unmarshal(e.Response, &r); err != nil {
			return nil, fmt.Errorf("decode the response to %s: %w", c, err)
		}
	}
	if err := e.Err(); err != nil {
		return r, err
	}
	if r == nil {
		return nil, fmt.Errorf("the response to %s is empty", c)
	}
	if outcome, ok := any(r).(interface{ Err() error }); ok {
		return r, outcome.Err()
	}
	return r, nil
}

func exchange(send Transport, name string, q any) (e responseEnvelope, err error) {
	if err := validate(q); err != nil {
		return e, err
	}
	request, err := json.Marshal(q)
	if err != nil {
		return e, err
	}
	if err := roundTrip(send, requestEnvelope{name, request}, &e); err != nil {
		return e, err
	}
	if e.Call == "" { // a mirror's source of release 0.1.0 ignores the envelope
		return e, errIgnored
	}
	return e, nil
}

func roundTrip(send Transport, request, response any) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return err
	}
	payload, err = send(payload)
	if err != nil {
		return err
	}
	if len(payload) == 0 {
		return errIgnored
	}
	if err := json.Unmarshal(payload, response); err != nil {
		return fmt.Errorf("decode the broker's response: %w", err)
	}
	return nil
}
