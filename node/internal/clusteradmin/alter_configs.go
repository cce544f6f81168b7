package clusteradmin

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"millrace/internal/base/level"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// alteration is one requested config change.
type alteration struct {
	name  string
	op    config.Op
	value *string
}

// resourceChanges holds the requested changes of one resource and their result.
type resourceChanges struct {
	resourceKey
	changes []alteration
	code    wire.ErrorCode
	message *string
}

// alterAll is alter for several resources. Duplicate resources are rejected.
func (s *Service) alterAll(c *core.Request, list []resourceChanges, full, validate bool) {
	mentions := make(map[resourceKey]int)
	for i := range list {
		mentions[list[i].resourceKey]++
	}
	for i := range list {
		r := &list[i]
		if mentions[r.resourceKey] > 1 {
			r.code, r.message = wire.ErrInvalidRequest, core.NullString(duplicateResource)
			continue
		}
		if r.code = c.Authorize(core.OnConfigsOf(catalog.ResourceType(r.kind), r.name, access.AlterConfigs)); r.code != wire.ErrNone {
			r.message = core.AuthorizationMessage(r.code)
			continue
		}
		deadline := c.ChangeDeadline(0)
		code, why := s.alter(c, r.kind, r.name, full, r.changes, validate)
		for code == catalog.Conflict && c.Now() < deadline { // a group's permissions have changed meanwhile
			code, why = s.alter(c, r.kind, r.name, full, r.changes, validate)
		}
		r.code, r.message = code, core.NullString(why)
	}
}

// alter changes the configs of one resource, or only validates the change. With full, it unsets omitted ones.
func (s *Service) alter(c *core.Request, kind int8, name string, full bool, changes []alteration, validate bool) (wire.ErrorCode, string) {
	if catalog.ResourceType(kind) == catalog.ResourceBrokerLogger && !full {
		return s.alterLoggers(c, name, changes, validate)
	}
	image, failed := c.LinearizableCatalog(c.ChangeDeadline(0))
	if failed.Error != wire.ErrNone {
		return failed.Error, failed.Message
	}
	if code, why := s.checkResource(image, catalog.ResourceType(kind), name); code != wire.ErrNone && !throttlesMoves(image, kind, name, changes) {
		return code, why
	}
	command := catalog.SetConfigs{Type: catalog.ResourceType(kind), Name: name}
	was := image.Configs(command.Type, name)
	seen := make(map[string]bool)
	for _, change := range changes {
		if seen[change.name] {
			return wire.ErrInvalidRequest, "Error due to duplicate config keys"
		}
		seen[change.name] = true
		done, code, why := checkAlteration(command.Type, was, change)
		if code == wire.ErrNone && change.op != config.Delete {
			code, why = refuseNewerConfig(image, change.name)
		}
		if code != wire.ErrNone {
			return code, why
		}
		command.Changes = append(command.Changes, done)
	}
	if full {
		command.Changes = append(unsetOmitted(image, was, seen), command.Changes...)
	}
	after, result := catalog.Apply(image, image.Index+1, command)
	if result.Error != wire.ErrNone {
		return result.Error, result.Message
	}
	if err := s.checkTogether(image, after, command.Type, name); err != nil {
		return wire.ErrInvalidConfig, err.Error()
	}
	if command.Type == catalog.ResourceGroup {
		result := s.commitGroupConfigs(c, image, after, command, validate)
		return result.Error, result.Message
	}
	if command.Type == catalog.ResourceTopic {
		if refused := checkOwnConfigs(name, was, after.Configs(command.Type, name)); refused.Error != wire.ErrNone {
			return refused.Error, refused.Message
		}
		if refused := admitTable(c, name, was, after.Configs(command.Type, name)); refused.Error != wire.ErrNone {
			return refused.Error, refused.Message
		}
	}
	began := c.BeginWait()
	code, why := s.reassignment.CheckDrain(image, command, c.ChangeDeadline(0))
	c.EndWait(began)
	if code != wire.ErrNone {
		return code, why
	}
	if err := s.broker.KeyStores.Check(image, after, command); err != nil {
		return wire.ErrInvalidRequest, err.Error()
	}
	if validate {
		result = s.broker.DryRun(image, command)
		return result.Error, result.Message
	}
	return s.commitConfigs(c, command)
}

// commitConfigs stores a validated change, and waits until the listeners use it.
func (s *Service) commitConfigs(c *core.Request, command catalog.SetConfigs) (wire.ErrorCode, string) {
	command, err := s.broker.EncryptPasswords(command)
	if err != nil {
		return wire.ErrUnknownServerError, "encrypt a password: " + err.Error()
	}
	result := c.ChangeCatalog(command, c.ChangeDeadline(0), core.OnConfigsOf(command.Type, command.Name, access.AlterConfigs))
	if result.Error == wire.ErrNone {
		s.broker.KeyStores.Reload(command)
	}
	return result.Error, result.Message
}

// admitTable checks a change that enables a topic's table. It needs READ, since access to the bucket bypasses ACLs.
func admitTable(c *core.Request, topic string, before, after catalog.Configs) catalog.Result {
	switch {
	case config.TableEnabled(before) || !config.TableEnabled(after):
	case catalog.IsInternal(topic):
		return catalog.Result{Error: wire.ErrInvalidConfig, Message: "internal topics cannot have a table"}
	case !c.Authorized(core.OnTopic(access.Read, topic)):
		return catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: config.TableEnable + "=true needs READ on the topic"}
	case core.TablesDriver.Check() != nil:
		message := fmt.Sprintf("%s: %v", config.TableEnable, core.TablesDriver.Check())
		return catalog.Result{Error: wire.ErrInvalidConfig, Message: message}
	}
	return catalog.Result{}
}

// checkTogether validates the combination of a resource's configs after a change.
func (s *Service) checkTogether(before, after *catalog.Image, kind catalog.ResourceType, name string) error {
	b := s.broker
	switch kind {
	case catalog.ResourceTopic:
		if tiered, _ := after.Configs(kind, name).Get("remote.storage.enable"); tiered == "true" && catalog.IsInternal(name) {
			return errors.New("internal topics cannot use remote storage")
		}
		if err := s.CheckMirrored(before, after, name); err != nil {
			return err
		}
		return s.checkTopic(after, before.Configs(kind, name), after.Configs(kind, name))
	case catalog.ResourceGroup:
		return b.Layers(after).CheckGroup(after.Configs(kind, name))
	case catalog.ResourceBroker:
		was, _ := before.Configs(kind, name).Get(config.DefaultRoute)
		if route, set := after.Configs(kind, name).Get(config.DefaultRoute); set && route != was {
			if err := b.Layers(after).CheckDefaultRoute(name, route); err != nil {
				return err
			}
		}
		if b.Layers(before).CheckTopic(config.Map(nil)) == nil { // an old conflict must not block other changes
			return b.Layers(after).CheckTopic(config.Map(nil))
		}
	}
	return nil
}

// checkTopic validates the configs of a topic after its creation or a change.
func (s *Service) checkTopic(image *catalog.Image, before, after catalog.Configs) error {
	return s.broker.Layers(image).CheckTopicChange(before, after)
}

// checkResource checks that the configs of a resource can be changed.
func (s *Service) checkResource(image *catalog.Image, kind catalog.ResourceType, name string) (wire.ErrorCode, string) {
	b := s.broker
	switch kind {
	case catalog.ResourceTopic:
		if name == "" {
			return wire.ErrInvalidRequest, "Default topic resources are not allowed."
		}
		if why := topicname.Problem(name); why != "" {
			return wire.ErrInvalidTopicException, why
		}
		if _, ok := image.Topic(name); !ok {
			return wire.ErrUnknownTopicOrPartition, fmt.Sprintf("The topic '%s' does not exist.", name)
		}
	case catalog.ResourceBroker:
		if name == "" {
			break
		}
		id, err := strconv.Atoi(name)
		if err != nil {
			return wire.ErrInvalidRequest, "Node id must be an integer, but it is: " + name
		}
		if id != int(b.Config.NodeID) {
			return wire.ErrInvalidRequest, fmt.Sprintf("Unexpected broker id, expected %d, but received %d", b.Config.NodeID, id)
		}
	case catalog.ResourceGroup:
		if name == "" {
			return wire.ErrInvalidRequest, "Default group resources are not allowed."
		}
	case catalog.ResourceClientMetrics:
		if name == "" {
			return wire.ErrInvalidRequest, "Subscription name can't be empty"
		}
	default:
		return wire.ErrInvalidRequest, fmt.Sprintf("Unknown resource type %d", kind)
	}
	return wire.ErrNone, ""
}

// checkAlteration checks one change and puts its value into canonical form.
func checkAlteration(kind catalog.ResourceType, was catalog.Configs, change alteration) (catalog.ConfigChange, wire.ErrorCode, string) {
	done := catalog.ConfigChange{Name: change.name, Op: catalog.ConfigOp(change.op)}
	if change.op < config.Set || change.op > config.Subtract {
		return done, wire.ErrInvalidRequest, fmt.Sprintf("Unknown %v on config %s", change.op, change.name)
	}
	if change.op == config.Delete {
		return done, wire.ErrNone, ""
	}
	invalid := wire.ErrInvalidConfig
	var k *config.Key
	switch kind {
	case catalog.ResourceTopic:
		if k = config.TopicKey(change.name); k == nil {
			return done, wire.ErrInvalidConfig, "Unknown topic config name: " + change.name
		}
	case catalog.ResourceGroup:
		if k = config.GroupKey(change.name); k == nil {
			return done, wire.ErrInvalidConfig, "Unknown group config name: " + change.name
		}
	case catalog.ResourceClientMetrics:
		invalid = wire.ErrInvalidRequest
		if k = config.MetricsKey(change.name); k == nil {
			return done, wire.ErrInvalidRequest, "Unknown client metrics configuration: " + change.name
		}
		if code, why := checkMetrics(change); code != wire.ErrNone {
			return done, code, why
		}
	default:
		invalid = wire.ErrInvalidRequest // Kafka's error for an invalid broker config value
		if k = config.BrokerKey(change.name); k == nil {
			k = config.ForeignKey(change.name)
		}
		if k == nil {
			k = config.StoreKey(change.name)
		}
		if k == nil { // stored and described, as in Kafka, where it may be meant for a plugin
			k = &config.Key{Name: change.name, Kind: config.String}
		}
		if k.Fixed || config.StaticSecurity(change.name) {
			return done, wire.ErrInvalidRequest, fmt.Sprintf("Cannot update these configs dynamically: [%s]", change.name)
		}
	}
	if change.value == nil {
		return done, wire.ErrInvalidRequest, "Null value not supported for : " + change.name
	}
	if why := refusedAtRuntime(kind, change); why != "" {
		return done, invalid, why
	}
	var current *string
	if v, ok := was.Get(change.name); ok {
		current = &v
	}
	value, err := k.Alter(change.op, current, *change.value)
	if err != nil {
		if change.op != config.Set {
			invalid = wire.ErrInvalidConfig
		}
		return done, invalid, err.Error()
	}
	// Appending and subtracting are left to the catalog, which knows the value at the time of the change.
	done.Value, done.Default = *change.value, k.Default
	if change.op == config.Set {
		done.Value = *value
	}
	return done, wire.ErrNone, ""
}

// refusedAtRuntime returns why a broker config value that Kafka would honour cannot be set dynamically, or "".
func refusedAtRuntime(kind catalog.ResourceType, change alteration) string {
	switch {
	case kind != catalog.ResourceBroker || change.op == config.Subtract:
		return ""
	case config.KafkaName(change.name) && config.HasReference(*change.value):
		return change.name + ": config.providers are asked at the start only; give the value itself"
	}
	return config.Unsupported(change.name, *change.value)
}

// checkMetrics checks a value of a subscription to client metrics.
func checkMetrics(change alteration) (wire.ErrorCode, string) {
	if change.value == nil {
		return wire.ErrNone, ""
	}
	err := config.CheckMetrics(change.name, *change.value)
	var illegal *config.Invalid
	switch {
	case err == nil:
		return wire.ErrNone, ""
	case errors.As(err, &illegal):
		return wire.ErrInvalidConfig, err.Error()
	}
	return wire.ErrInvalidRequest, err.Error()
}

// resourceKey identifies a resource in a request.
type resourceKey struct {
	kind int8
	name string
}

// duplicateResource is the message for a resource that a request names more than once.
const duplicateResource = "Each resource must appear at most once."

// throttlesMoves reports whether the changes only set config.MoveRates or the drain flag of a registered broker. Any broker
// accepts those for any other, so that reassignments can be throttled, and a broker drained, while it is down.
func throttlesMoves(image *catalog.Image, kind int8, name string, changes []alteration) bool {
	id, err := strconv.ParseInt(name, 10, 32)
	if _, ok := image.Broker(int32(id)); !ok || err != nil || catalog.ResourceType(kind) != catalog.ResourceBroker {
		return false
	}
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c alteration) bool {
		return c.name != catalog.DrainConfig && !slices.Contains(config.MoveRates, c.name)
	})
}

// refuseNewerConfig rejects a config of a higher feature level, which a broker of an older release might ignore.
func refuseNewerConfig(image *catalog.Image, name string) (wire.ErrorCode, string) {
	if since := config.Since(name); since > image.Level() {
		return wire.ErrInvalidConfig, name + ": " + level.Refusal(since, image.Level())
	}
	return wire.ErrNone, ""
}
