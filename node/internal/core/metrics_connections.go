package core

import "millrace/net/server"

// connectionMetrics are the server's.
func connectionMetrics(s *server.Server) []Metric {
	n := s.Numbers
	return []Metric{
		CounterMetric("millrace_received_bytes_total", "Bytes of requests.", MetricCounter, n.BytesIn),
		CounterMetric("millrace_sent_bytes_total", "Bytes of responses.", MetricCounter, n.BytesOut),
		CounterMetric("millrace_connections", "Open client connections.", MetricGauge, n.Connections),
		CounterMetric("millrace_connections_accepted_total", "Client connections ever accepted.", MetricCounter, n.Accepted),
		familyMetric("millrace_connections_refused_total", "Client connections rejected, by the limit that they exceeded.", MetricCounter, "reason",
			labelled{"max.connections", float64(n.Refused.Load())}, labelled{"max.connections.per.ip", float64(n.RefusedAddress.Load())}),
		CounterMetric("millrace_connections_unknown_closed_total", "Unauthenticated connections closed to admit others.", MetricCounter, n.Strangers),
		CounterMetric("millrace_connections_paced_total", "Accepted connections that delayed the next one because of max.connection.creation.rate.", MetricCounter, n.Paced),
		CounterMetric("millrace_connections_cut_total", "Connections closed because the client kept memory that others waited for.", MetricCounter, n.Relieved),
		CounterMetric("millrace_accept_failures_total", "Failed attempts to accept a connection, for example for lack of file descriptors.", MetricCounter, n.AcceptFailed),
		familyMetric("millrace_held_back_seconds_total", "Total time that requests and responses waited for memory, by use.", MetricCounter, "use",
			labelled{"requests", s.Requests.Waited().Seconds()}, labelled{"answers", s.Answers.Waited().Seconds()}),
		CounterMetric("millrace_malformed_requests_total", "Connections closed because of a malformed request.", MetricCounter, n.Malformed),
	}
}
