package apply

import (
	"context"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// namespace reads a namespace. It is one item, so a limit that the file omits is removed without Options.Prune.
func (r *reader) namespace(p pair) {
	n := &adminapi.Namespace{Prefix: p.name}
	known := handlers{"owner": r.text(&n.Owner, "owner")}
	for _, limit := range admin.NamespaceLimits {
		known[limit.Key] = func(node *yaml.Node) {
			before := len(r.problems)
			text := r.scalar(node, limit.Key)
			err := limit.Set(n, text)
			switch {
			case len(r.problems) > before:
			case err != nil:
				r.fail(node, "%s: %v", limit.Key, err)
			case leadingZero.MatchString(text):
				r.fail(node, "%s is %s, which may be meant as octal; remove the leading zero", limit.Key, text)
			}
		}
	}
	before := len(r.problems)
	r.fields(p.value, "a namespace", known)
	if len(r.problems) > before {
		return
	}
	if err := n.Validate(); err != nil {
		r.fail(p.key, "%v", err)
		return
	}
	r.declare(p.key, &item{Kind: kindNamespace, Name: p.name, value: admin.DescribeNamespace(*n), namespace: n})
}

// readNamespaces finds none in a cluster that does not support them. A declaration then fails its validation.
func (c *Cluster) readNamespaces(ctx context.Context, s *state) error {
	list, err := c.current().Namespaces(ctx)
	if errors.Is(err, admin.ErrNoNamespaces) {
		return nil
	}
	if err != nil {
		return err
	}
	s.topicDefaults = list.Defaults
	for _, n := range list.Namespaces {
		s.items[ID{Kind: kindNamespace, Name: n.Namespace.Prefix}] = &found{
			value: admin.DescribeNamespace(n.Namespace), namespace: &n,
		}
	}
	return nil
}

// sendNamespaces makes one call for each change. Brokers cannot validate a deletion.
func (c *Cluster) sendNamespaces(ctx context.Context, changes []*Change, validate bool) (results, error) {
	r := allSucceeded(changes)
	for _, ch := range changes {
		var err error
		if ch.item != nil {
			ch.declared, err = c.Admin.DeclareNamespace(ctx, *ch.item.namespace, validate)
		} else if !validate {
			err = c.Admin.DeleteNamespace(ctx, ch.Name)
		}
		explained, isExplained := errors.AsType[*admin.Error](err)
		switch {
		case isExplained && explained.Kind == admin.NotFound:
			r[ch.ID] = errRaced
		case isDenial(err), isExplained && explained.Kind == admin.Rejected:
			r[ch.ID] = err
		case err != nil:
			return nil, err
		}
	}
	return r, nil
}

func (e *Export) addNamespace(status *adminapi.NamespaceStatus) {
	n := &status.Namespace
	e.Namespaces[n.Prefix] = mapping{"owner": n.Owner}
	for _, limit := range admin.NamespaceLimits {
		if value := *limit.Of(n); value != 0 {
			e.Namespaces[n.Prefix][limit.Key] = typed(limit.Format(value))
		}
	}
	if len(status.Violations) > 0 {
		e.Notes = append(e.Notes, fmt.Sprintf("Some topics break the limits of the namespace %s, so another cluster "+
			"refuses to create them; `millrace namespace list` names them.", n.Prefix))
	}
}
