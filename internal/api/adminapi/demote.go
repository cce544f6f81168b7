package adminapi

// CallBrokerDemote sets whether a broker gives up leadership. Any broker serves it.
const CallBrokerDemote Call[Demotion, Demotion] = "broker.demote"

// Demotion is the wanted or the resulting state of a broker.
type Demotion struct {
	Broker  int32 `json:"broker"`
	Demoted bool  `json:"demoted"`
}
