package registryapi

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"millrace/internal/registry"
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

func putConfig(c *call) (any, error) {
	var body struct {
		configBody
		ValidateFields, ValidateRules bool
		CompatibilityPolicy           string
	}
	if err := c.readBody(&body); err != nil {
		return nil, err
	}
	if body.ValidateFields || body.ValidateRules || body.CompatibilityPolicy != "" && !strings.EqualFold(body.CompatibilityPolicy, "STRICT") {
		return nil, invalid(http.StatusUnprocessableEntity, "validateFields, validateRules and a compatibilityPolicy other than STRICT are not supported.")
	}
	body.Level = schemas.Level(strings.ToUpper(string(cmp.Or(body.Compatibility, body.Level))))
	err := c.registry.SetConfig(c.ctx, c.user, c.subject(), body.Config)
	body.Compatibility, body.Level = body.Level, ""
	return body.configBody, err
}

// deleteConfig returns the old config as Confluent does, and the level now in effect as Karapace does.
func deleteConfig(c *call) (any, error) {
	old, now, err := c.registry.DeleteConfig(c.ctx, c.user, c.subject())
	return configBody{old, now}, err
}

type modeBody struct {
	Mode schemas.Mode `json:"mode"`
}

func getMode(c *call) (any, error) {
	subject := c.subject()
	mode, err := c.registry.Mode(c.ctx, c.user, subject, c.flag("defaultToGlobal") || c.request.PathValue("subject") == "")
	if e, ok := errors.AsType[*registry.Error](err); ok && e.Code == int(schemas.ModeNotFound) && !c.query.Has("defaultToGlobal") {
		// As in Karapace, a subject that exists has the inherited mode.
		if _, err = c.registry.FindVersion(c.ctx, c.user, subject, registry.Latest, true); err == nil {
			mode, err = c.registry.Mode(c.ctx, c.user, subject, true)
		}
	}
	return modeBody{mode}, err
}

func putMode(c *call) (any, error) {
	var body modeBody
	if err := c.readBody(&body); err != nil {
		return nil, err
	}
	body.Mode = schemas.Mode(strings.ToUpper(string(body.Mode)))
	return body, c.registry.SetMode(c.ctx, c.user, c.subject(), body.Mode, c.flag("force"))
}

func deleteMode(c *call) (any, error) {
	old, err := c.registry.DeleteMode(c.ctx, c.user, c.subject())
	return modeBody{old}, err
}
