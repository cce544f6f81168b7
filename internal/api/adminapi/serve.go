package adminapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"

	"millrace/internal/base/foreigntext"
	"millrace/net/wire"
)

// Dispatcher runs a named call in a broker. The request and the response are JSON; an error may come with a response.
type Dispatcher func(name string, request []byte) (response []byte, err error)

// Serve responds to a payload. It fails if the payload is malformed; the error of a call is part of the response.
func Serve(payload []byte, dispatch Dispatcher) ([]byte, error) {
	var e requestEnvelope
	if err := json.Unmarshal(payload, &e); err != nil {
		return nil, malformed(err)
	}
	if e.Call == "" {
		return nil, malformed(errors.New("it names no call"))
	}
	var response []byte
	err := Decode(payload, &e)
	if err == nil {
		response, err = dispatch(e.Call, e.Request)
	}
	out := responseEnvelope{Call: e.Call, Outcome: OutcomeOf(err), Response: response}
	if errors.Is(err, wire.ErrUnsupportedVersion) {
		out.Unknown = new(IsUnknown(err))
	}
	return json.Marshal(out)
}

// Decode decodes a request, which must be a JSON object, and calls its Validate method if it has one. An unknown field
// is UNSUPPORTED_VERSION; any other error is INVALID_REQUEST.
func Decode(request []byte, q any) error {
	if !bytes.HasPrefix(bytes.TrimSpace(request), []byte("{")) {
		return malformed(errors.New("it is not a JSON object"))
	}
	d := json.NewDecoder(bytes.NewReader(request))
	d.DisallowUnknownFields()
	if err := d.Decode(q); err != nil {
		if field, ok := foreigntext.UnknownJSONField(err); ok {
			return unknownField(strings.Trim(field, `"`))
		}
		return malformed(err)
	}
	return validate(q)
}

func validate(q any) error {
	if v, ok := q.(interface{ Validate() error }); ok {
		if err := v.Validate(); err != nil {
			return malformed(err)
		}
	}
	return nil
}
