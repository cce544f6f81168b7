package v3

import (
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

// configScope is a kind of resource with configs. resource is the name of its admin.ConfigKind.
type configScope struct{ path, kind, resource string }

// resources returns the resource of the path, or else all.
func (s configScope) resources(c *call) (list []admin.ConfigResource, err error) {
	kind, err := admin.ConfigKindNamed(s.resource)
	if err != nil {
		return nil, err
	}
	switch s.resource {
	case "topic":
		topics, err := c.topics(false)
		for _, t := range topics {
			if c.PathValue("topic") != "" || c.user.Allowed(access.DescribeConfigs, access.Topic, *t.Topic) {
				list = append(list, admin.ConfigResource{ConfigKind: kind, Name: *t.Topic})
			}
		}
		return list, err
	case "broker":
		brokers, err := c.brokers()
		for _, b := range brokers {
			list = append(list, admin.ConfigResource{ConfigKind: kind, Name: strconv.Itoa(int(b.NodeID))})
		}
		return list, err
	}
	return []admin.ConfigResource{{ConfigKind: kind}}, nil
}

func (s configScope) list(c *call) (out []object, err error) {
	resources, err := s.resources(c)
	if err != nil {
		return nil, err
	}
	for _, r := range resources {
		configs, err := c.admin.DescribeConfigs(c.Context(), r, nil)
		if err != nil {
			return nil, err
		}
		for _, d := range configs {
			// The list for all brokers has only their dynamic configs.
			if c.excludes("name", d.Name) || (s.resource == "broker" && c.PathValue("broker") == "" && d.Source != kmsg.ConfigSourceDynamicBrokerConfig.String()) {
				continue
			}
			o := object{
				"name": d.Name, "value": d.Value, "is_default": d.Source == kmsg.ConfigSourceDefaultConfig.String(), "is_read_only": d.ReadOnly,
				"is_sensitive": d.Sensitive, "source": d.Source, "synonyms": d.Synonyms,
			}
			if len(d.Synonyms) == 0 {
				o["synonyms"] = []object{}
			}
			path := []any{s.resource + "s", r.Name, "configs", d.Name}
			switch s.resource {
			case "topic":
				o["topic_name"] = r.Name
			case "broker":
				o["broker_id"], _ = strconv.Atoi(r.Name)
			default:
				o["config_type"], path = "BROKER", []any{"broker-configs", d.Name}
			}
			out = append(out, c.resource(o, path...))
		}
	}
	return out, nil
}

type configChange struct {
	Name      string  `json:"name"`
	Value     *string `json:"value"`
	Operation string  `json:"operation"`
}

// alter sets or resets one config, or a batch atomically.
func (s configScope) alter(c *call) (any, error) {
	resources, err := s.resources(c)
	if err != nil {
		return nil, err
	}
	var batch struct {
		Data         []configChange `json:"data"`
		ValidateOnly bool           `json:"validate_only"`
	}
	switch c.Method {
	case http.MethodPost:
		err = rest.Read(c.Body, &batch, 400)
	case http.MethodPut:
		var change configChange
		err = rest.Read(c.Body, &change, 400)
		batch.Data = []configChange{{Name: c.PathValue("name"), Value: change.Value}}
	default:
		batch.Data = []configChange{{Name: c.PathValue("name"), Operation: "DELETE"}}
	}
	if err != nil {
		return nil, err
	} else if batch.Data == nil {
		return nil, rest.Errorf(400, "data is required")
	}
	var changes []admin.ConfigChange
	for _, d := range batch.Data {
		change := admin.ConfigChange{Name: d.Name, Value: d.Value, Op: kmsg.IncrementalAlterConfigOpSet}
		if d.Operation == "DELETE" {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		} else if d.Operation != "" && d.Operation != "SET" {
			return nil, rest.Errorf(400, "the operation for %s must be SET or DELETE", d.Name)
		}
		changes = append(changes, change)
	}
	return nil, c.admin.AlterConfigs(c.Context(), resources[0], changes, batch.ValidateOnly)
}
