package node

import "millrace/node/internal/telemetry"

type (
	// TelemetryQuery asks a broker for the metrics that the members of a group have pushed, as part of an ActivityQuery.
	TelemetryQuery = telemetry.GroupQuery
	// TelemetryClient is the latest push of a client instance.
	TelemetryClient = telemetry.Client
	// TelemetryValue is one series of a TelemetryClient.
	TelemetryValue = telemetry.Value
)
