package registryapi

import (
	"cmp"
	"net/http"
	"strconv"

	"millrace/node/schemas"
)

// The routes below /millrace/schemas, which `millrace schema check` and `millrace schema import` use.

func inspect(c *call) (any, error) { return c.registry.Inspect(c.ctx, c.user) }

func (c *call) highestID() (int32, error) {
	id, err := strconv.ParseUint(cmp.Or(c.query.Get("highestId"), "0"), 10, 31)
	if err != nil {
		return 0, invalid(http.StatusUnprocessableEntity, "The parameter highestId must be a schema id.")
	}
	return int32(id), nil
}

func repair(c *call) (any, error) {
	atLeast, err := c.highestID()
	if err != nil {
		return nil, err
	}
	highest, err := c.registry.EndLoss(c.user, atLeast)
	if err != nil {
		return nil, err
	}
	restored, err := c.registry.RestoreOverwritten(c.ctx, c.user)
	if err != nil {
		return nil, err
	}
	written, err := c.registry.WriteTombstones(c.ctx, c.user)
	result := object{"tombstones": written, "highestId": highest}
	if restored > 0 {
		result["restored"] = restored
	}
	return result, err
}

func reserveIDs(c *call) (any, error) {
	highest, err := c.highestID()
	if err != nil {
		return nil, err
	}
	return noContent{}, c.registry.ReserveIDs(c.ctx, c.user, schemas.ContextOf(c.subject()), highest)
}

func checkImport(c *call) (any, error) {
	request, err := c.registration()
	if err != nil {
		return nil, err
	}
	return noContent{}, c.registry.CheckImport(c.user, c.subject(), request)
}

func checkConfig(c *call) (any, error) {
	config, unset, err := c.readConfig()
	if err != nil {
		return nil, err
	}
	return noContent{}, c.registry.CheckConfig(c.user, c.subject(), config, unset...)
}
