package icebergapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

const brokerTimeout = 30 * time.Second

// call is one request, with the catalog's contents as its user sees them.
type call struct {
	*http.Request
	user   endpoint.User
	admin  admin.Client
	broker int32
	names  *adminapi.TableNames
}

func newCall(s endpoint.Server, r *http.Request, u endpoint.User) (*call, error) {
	k, err := u.Kafka()
	if err != nil {
		return nil, err
	}
	c := &call{Request: r, user: u, admin: admin.NewClient(k, brokerTimeout), broker: s.Broker().NodeID()}
	c.names, err = invoke(c, adminapi.CallTableNames, struct{}{})
	return c, err
}

// invoke makes an admin call as the user. Its failure is never a 404, which clients take for a dropped table.
func invoke[Q, R any](c *call, name adminapi.Call[Q, R], request Q) (*R, error) {
	response, err := admin.Call(c.Context(), c.admin, c.broker, name, &request)
	if err != nil && rest.Explain(err).Status() != http.StatusForbidden {
		return nil, rest.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return response, err
}

// levels splits a namespace at dots, as in table.namespace, and at the separator of the REST protocol.
func levels(namespace string) []string {
	return strings.FieldsFunc(namespace, func(r rune) bool { return r == '.' || r == '\x1f' })
}

// resolve returns the levels of the catalog's namespace, and how many of them name has.
func (c *call) resolve(name string) (all []string, depth int, err error) {
	all, given := levels(c.names.Namespace), levels(name)
	if len(given) > len(all) || !slices.Equal(given, all[:len(given)]) {
		return nil, 0, &notFound{"NoSuchNamespaceException", fmt.Sprintf("namespace %.300q does not exist; the tables are in %q", name, c.names.Namespace)}
	}
	return all, len(given), nil
}

func (c *call) listNamespaces() (object, error) {
	all, depth, err := c.resolve(c.URL.Query().Get("parent"))
	children := [][]string{}
	if depth < len(all) {
		children = append(children, all[:depth+1])
	}
	return object{"namespaces": children}, err
}

func (c *call) loadNamespace() (object, error) {
	all, depth, err := c.resolve(c.PathValue("namespace"))
	return object{"namespace": all[:depth], "properties": object{}}, err
}

// listTables omits what the user may not load, because engines load every listed table to show its columns.
func (c *call) listTables() (object, error) {
	all, depth, err := c.resolve(c.PathValue("namespace"))
	if err != nil {
		return nil, err
	}
	identifiers := []object{}
	for _, name := range c.names.Tables {
		if depth == len(all) && c.user.Allowed(access.Read, access.Topic, name) {
			identifiers = append(identifiers, object{"namespace": all, "name": name})
		}
	}
	return object{"identifiers": identifiers}, nil
}

// checkTable compares the namespace before it authorizes: for the metadata table NAMESPACE.TOPIC.snapshots, Spark first
// asks for a table "snapshots", and continues only after a 404.
func (c *call) checkTable() error {
	name := c.PathValue("table")
	if !slices.Equal(levels(c.PathValue("namespace")), levels(c.names.Namespace)) {
		return &notFound{"NoSuchTableException", fmt.Sprintf("the table does not exist; all tables are in namespace %q", c.names.Namespace)}
	}
	if err := rest.Require(c.user, access.Read, access.Topic, name); err != nil {
		return err
	}
	if !slices.Contains(c.names.Tables, name) {
		return &notFound{"NoSuchTableException", fmt.Sprintf("topic %.300q has no table in this catalog; see 'millrace table list'", name)}
	}
	return nil
}

func (c *call) loadTable() (object, error) {
	if err := c.checkTable(); err != nil {
		return nil, err
	}
	t, err := invoke(c, adminapi.CallTableLoad, adminapi.TableRequest{Topic: c.PathValue("table")})
	if err != nil && rest.Explain(err).Status() == http.StatusForbidden { // checkTable has authorized the topic
		return nil, rest.Errorf(http.StatusForbidden,
			"the table has columns of a schema that you may not read; 'millrace table describe' names its id")
	} else if err != nil {
		return nil, err
	}
	return object{"metadata-location": t.Location, "metadata": t.Metadata, "config": object{}}, nil
}
