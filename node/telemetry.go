package node

import "millrace/internal/api/adminapi"

type (
	// TelemetryQuery asks a broker for the metrics that the members of a group have pushed, as part of an ActivityQuery.
	TelemetryQuery = adminapi.TelemetryQuery
	// TelemetryClient is the latest push of a client instance.
	TelemetryClient = adminapi.TelemetryClient
	// TelemetryValue is one series of a TelemetryClient.
	TelemetryValue = adminapi.TelemetryValue
)
