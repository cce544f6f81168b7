package kafkaimage

import (
	"strings"

	"millrace/cmd/millrace/internal/settings"
	"millrace/node/catalog"
	"millrace/node/config"
)

// Given is what the command line and the MILLRACE_ variables have decided.
type Given struct {
	// File is the properties file if it counts as the configuration of a Kafka image, and otherwise "".
	File string
	// Listen means that a flag sets the client address, and Cluster that one names the other brokers.
	Listen, Cluster bool
	// Secret and Certificates are the credentials for connections between brokers.
	Secret, Certificates bool
}

// Derived is what the variables say beyond broker configs.
type Derived struct {
	// ClusterID is the ID for a new cluster. Its value is "" if there is none.
	ClusterID settings.Setting
	// Secret authenticates the brokers to each other. Its value is "" if it is not needed.
	Secret settings.Setting
	// Users has a set for each pair of variables that lists users.
	Users []config.DeclaredUsers
	// ListsUsers means that the operator may take those for all users.
	ListsUsers bool
}

// completion is one run of Complete.
type completion struct {
	Environment
	Given
	Derived
	set *settings.Set
}

// Complete adds to the merged configs what the images' start scripts would derive, and records the variables that remain unused.
func (e Environment) Complete(s *settings.Set, given Given) (Derived, error) {
	c := &completion{Environment: e, Given: given, set: s}
	if len(e.Configs()) > 0 || given.File != "" {
		for _, step := range []func() error{c.initialControllers, c.listeners, c.tls, c.sasl, c.peerSecret, c.controllerListener} {
			if err := step(); err != nil {
				return Derived{}, err
			}
		}
		c.clusterID()
	}
	e.reportUnusedFiles(s)
	e.reportUnused(s)
	return c.Derived, nil
}

// Owns reports whether a config came from a KAFKA_ variable or from the image's properties file. Only such configs are
// adjusted: the others mean what they mean outside a container.
func (g Given) Owns(s *settings.Set, name string) bool {
	source := s.Source(name)
	return strings.HasPrefix(source, prefix) || (g.File != "" && source == g.File)
}

// clusterID takes the ID that the images format a new directory with.
func (c *completion) clusterID() {
	variables := []string{"KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CFG_CLUSTER_ID", "CLUSTER_ID"}
	for _, variable := range variables {
		id := c.take(variable)
		if id == "" {
			continue
		}
		if _, err := catalog.ParseID(id); err != nil {
			c.set.Ignore(variable, "a cluster ID has 22 characters of URL-safe base64; the cluster generates its own")
			continue
		}
		c.ClusterID = settings.Setting{Name: "ID of a new cluster", Value: id, Source: variable}
		return
	}
}
