package registryapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"millrace/internal/format/registry"
	"millrace/node/schemas"
)

// configBody is the body of PUT, in which the level is named "compatibility". GET names it "compatibilityLevel".
type configBody struct {
	schemas.Config
	Compatibility schemas.Level `json:"compatibility,omitempty"`
}

func getConfig(c *call) (any, error) {
	// The path of a context stands for a registry of its own, which always has a config.
	return c.registry.Config(c.ctx, c.user, c.subject(), c.flag("defaultToGlobal") || c.request.PathValue("subject") == "")
}

// readConfig returns the settings that a request sets, and the JSON names of those that it removes with null or "".
func (c *call) readConfig() (_ schemas.Config, unset []string, _ error) {
	var text json.RawMessage
	if err := c.readBody(&text); err != nil {
		return schemas.Config{}, nil, err
	}
	var body configBody
	var fields map[string]json.RawMessage
	if err := cmp.Or(json.Unmarshal(text, &body), json.Unmarshal(text, &fields)); err != nil {
		return body.Config, nil, bodyError(err)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := string(fields[name])
		if strings.EqualFold(name, "compatibility") {
			name = levelField
		}
		switch {
		case value == "null", value == `""` && name != levelField, name == "validateRules" && value == "false":
			unset = append(unset, name)
		case !isConfigField(name):
			return body.Config, nil, unsupported(fmt.Sprintf("The config %.100q", name))
		}
	}
	body.Level = schemas.Level(strings.ToUpper(string(cmp.Or(body.Compatibility, body.Level))))
	body.Policy = strings.ToUpper(body.Policy)
	return body.Config, unset, nil
}

const levelField = "compatibilityLevel"

func isConfigField(name string) bool {
	return slices.ContainsFunc(reflect.VisibleFields(reflect.TypeFor[schemas.Config]()), func(f reflect.StructField) bool {
		return strings.EqualFold(f.Tag.Get("json"), name+",omitempty")
	})
}

func putConfig(c *call) (any, error) {
	config, unset, err := c.readConfig()
	if err != nil {
		return nil, err
	}
	if err := c.registry.SetConfig(c.ctx, c.user, c.subject(), config, unset...); err != nil {
		return nil, err
	}
	response := configBody{config, config.Level}
	if c.acceptsNewFields() {
		response.Config = c.registry.OwnConfig(c.subject())
	}
	response.Level = ""
	return response, nil
}

// deleteConfig returns the old config as Confluent does, and the level now in effect as Karapace does.
func deleteConfig(c *call) (any, error) {
	old, now, err := c.registry.DeleteConfig(c.ctx, c.user, c.subject())
	return configBody{old, now}, err
}

type modeBody struct {
	Mode schemas.Mode `json:"mode,omitempty"`
}

func getMode(c *call) (any, error) {
	subject := c.subject()
	mode, err := c.registry.Mode(c.ctx, c.user, subject, c.flag("defaultToGlobal") || c.request.PathValue("subject") == "")
	if hasCode(err, schemas.ModeNotFound) && !c.query.Has("defaultToGlobal") {
		// As in Karapace, a subject that exists has the inherited mode.
		if _, err = c.registry.FindVersion(c.ctx, c.user, subject, registry.Latest, true); err == nil {
			mode, err = c.registry.Mode(c.ctx, c.user, subject, true)
		}
	}
	return modeBody{mode}, err
}

// putMode removes the mode for an explicit null.
func putMode(c *call) (any, error) {
	body := struct{ Mode *string }{new("")}
	if err := c.readBody(&body); err != nil {
		return nil, err
	}
	if body.Mode == nil {
		_, err := c.registry.DeleteMode(c.ctx, c.user, c.subject(), false)
		if hasCode(err, schemas.SubjectNotFound) {
			err = nil
		}
		return modeBody{}, err
	}
	mode := schemas.Mode(strings.ToUpper(*body.Mode))
	return modeBody{mode}, c.registry.SetMode(c.ctx, c.user, c.subject(), mode, c.flag("force"))
}

func deleteMode(c *call) (any, error) {
	old, err := c.registry.DeleteMode(c.ctx, c.user, c.subject(), c.flag("recursive"))
	return modeBody{old}, err
}
