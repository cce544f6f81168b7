package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// decodeStrictly decodes one JSON value into v. An unknown field is an error, since a misspelt one would be dropped silently.
func decodeStrictly(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(v)
	at := func(offset int64, why string) error {
		return fmt.Errorf("line %d: %s", 1+bytes.Count(text[:min(offset, int64(len(text)))], []byte("\n")), why)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return at(syntax.Offset, "not valid JSON: "+syntax.Error())
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return at(wrong.Offset, "want a JSON object, got "+wrong.Value)
		}
		return at(wrong.Offset, fmt.Sprintf("%s cannot be a JSON %s", wrong.Field, wrong.Value))
	}
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the file is empty")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the file ends in the middle of its JSON")
	case err != nil:
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	case len(bytes.TrimSpace(text[d.InputOffset():])) > 0:
		return at(d.InputOffset(), "more text follows the JSON object")
	}
	return nil
}
