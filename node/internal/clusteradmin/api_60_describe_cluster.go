package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/internal/core"
)

// describeCluster lists the brokers (KIP-700).
//
// Versions: 1 selects brokers or controllers, of which only brokers are served; 2 can include fenced brokers. Tagged fields
// request the cluster's health, and details of its brokers.
func (s *Service) describeCluster(c *core.Request, q *wire.DescribeClusterRequest) wire.Message {
	a := wire.NewDescribeClusterResponse()
	const brokers, controllers = 1, 2
	a.EndpointType = brokers
	switch {
	case c.Version >= 1 && q.EndpointType == controllers:
		a.ErrorCode = wire.ErrMismatchedEndpointType
		a.ErrorMessage = core.NullString("The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
		return a
	case c.Version >= 1 && q.EndpointType != brokers:
		a.ErrorCode = wire.ErrUnsupportedEndpointType
		a.ErrorMessage = core.NullString(fmt.Sprintf("Unsupported endpoint type %d", q.EndpointType))
		return a
	}
	image := c.LatestCatalog()
	a.ClusterId, a.ControllerId = image.ClusterID, c.ControllerID(image)
	for _, e := range c.Endpoints(image) {
		if e.Fenced && !q.IncludeFencedBrokers {
			continue
		}
		a.Brokers = append(a.Brokers, wire.DescribeClusterResponseBroker{
			BrokerId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack), IsFenced: e.Fenced,
		})
	}
	if q.MillraceIncludeHealth {
		s.describeHealth(c, a)
	}
	if q.MillraceIncludeDetails {
		s.describeDetails(c, image, a)
	}
	if q.IncludeClusterAuthorizedOperations {
		a.ClusterAuthorizedOperations = c.AuthorizedClusterOperations()
	}
	return a
}
