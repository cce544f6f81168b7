package core

import (
	"fmt"
	"strconv"
	"strings"

	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/node/store"
)

// clusterMetrics are about the catalog, the shards, their partitions, and the other nodes.
func clusterMetrics(set *store.Set, o *store.Overview) []Metric {
	n, image := set.Metrics(), set.Catalog()
	standing := set.Readiness()
	list := []Metric{
		GaugeMetric("millrace_topics", "Topics in the cluster.", float64(o.Topics)),
		GaugeMetric("millrace_partitions", "Partitions in the cluster.", float64(o.Partitions)),
		GaugeMetric("millrace_partitions_moving", "Partitions of the cluster that are being reassigned; see millrace move list.", float64(image.Moves.Len())),
		GaugeMetric("millrace_catalog_index", "Index of the last applied change of the cluster metadata.", float64(image.Index)),
		GaugeMetric("millrace_controller", "Broker id of the controller, -1 if none is reachable.", float64(standing.Controller)),
		GaugeMetric("millrace_fenced", "1 while this broker is fenced.", BoolValue(standing.Fenced)),
		familyMetric("millrace_shards", "Shards with a replica here, by state: led from here, in sync with another leader, behind it, without a leader, retired.",
			MetricGauge, "state",
			labelled{"leading", float64(o.Led)}, labelled{"in sync", float64(o.Shards - o.Led - o.Behind - o.Leaderless - o.Retired)},
			labelled{"behind", float64(o.Behind)}, labelled{"leaderless", float64(o.Leaderless)}, labelled{"retired", float64(o.Retired)}),
		GaugeMetric("millrace_partitions_held", "Partitions with a replica here.", float64(o.Held)),
		GaugeMetric("millrace_partitions_led", "Partitions that this node leads and serves.", float64(o.PartitionsLed)),
		GaugeMetric("millrace_partitions_under_replicated", "Partitions led from here with replicas that are not in sync.", float64(o.UnderReplicated)),
		GaugeMetric("millrace_partitions_under_min_isr", "Partitions led from here with fewer replicas in sync than min.insync.replicas asks for.", float64(o.UnderMinInSync)),
		GaugeMetric("millrace_partitions_filling", "Partitions with a replica here that lacks records.", float64(o.Missing)),
		GaugeMetric("millrace_partitions_offline", "Partitions of the cluster without a leader that this broker can reach.", float64(o.Offline)),
		GaugeMetric("millrace_partitions_not_preferred", "Partitions of the cluster that their first replica does not lead.", float64(o.NotPreferred)),
		CounterMetric("millrace_leaderships_won_total", "Shard leaderships that this broker gained.", MetricCounter, n.Won),
		CounterMetric("millrace_leaderships_lost_total", "Shard leaderships that this broker lost.", MetricCounter, n.Lost),
		lostLeadershipsMetric(n),
		CounterMetric("millrace_elections_total", "Shard elections that this broker started without waiting for the election timeout.", MetricCounter, n.Campaigns),
		CounterMetric("millrace_replicas_retired_total", "Local replicas that were retired because their log was lost.", MetricCounter, n.Retired),
		CounterMetric("millrace_snapshots_installed_total", "Snapshots that local replicas installed from their leaders.", MetricCounter, n.Snapshots),
		GaugeMetric("millrace_producer_state_entries", "Producer-partition pairs that the replicas here remember.", float64(set.ProducerEntries())),
		CounterMetric("millrace_producer_state_evictions_total", "Producer-partition pairs that were evicted here because of millrace.producer.state.max.entries.", MetricCounter, n.Evicted),
		stateMetric(set.StateBudget()),
		CounterMetric("millrace_partition_state_refusals_total",
			"Requests that were refused because the partitions' state is at its limit.",
			MetricCounter, set.StateBudget().Refused),
	}
	lag := Metric{
		Name: "millrace_replica_lag_entries", Kind: MetricGauge,
		Help: "Maximum replication lag of a peer in log entries, over the shards that this broker leads.",
	}
	for _, l := range o.Lag {
		lag.Samples = append(lag.Samples, Sample{Labels: [][2]string{{"peer", strconv.Itoa(int(l.Node))}}, Value: float64(l.Entries)})
	}
	return append(list, lag)
}

// membershipMetrics are about the brokers of the cluster, and this broker's roles.
func (b *Broker) membershipMetrics(image *catalog.Image, o *store.Overview) []Metric {
	id := b.Config.NodeID
	info := Metric{Name: "millrace_broker_info", Help: "Always 1, with this broker's id and the advertised address of its first listener.", Kind: MetricGauge}
	if r, registered := image.Broker(id); registered && len(r.Listeners) > 0 {
		name := r.Listeners[0].Host
		if strings.Contains(name, ":") {
			name = "[" + name + "]"
		}
		info.Sample(1, "address", fmt.Sprintf("%s:%d", name, r.Listeners[0].Port), "id", strconv.Itoa(int(id)))
	}
	live := len(b.Cluster.LiveBrokers(image))
	return []Metric{
		info,
		familyMetric("millrace_brokers", "Registered brokers of the cluster, by state: live, or down if fenced or unreachable.", MetricGauge, "state",
			labelled{"live", float64(live)}, labelled{"down", float64(image.Brokers.Len() - live)}),
		GaugeMetric("millrace_controller_active", "1 while this broker is the controller.", BoolValue(b.Cluster.Controller() == id)),
		GaugeMetric("millrace_controller_voter", "1 while this broker votes in the controller quorum.", BoolValue(o.Voter)),
	}
}

// peerMetrics are about the connections to the other nodes.
func peerMetrics(set *store.Set) []Metric {
	up := Metric{Name: "millrace_peer_up", Help: "1 while a peer is reachable.", Kind: MetricGauge}
	waiting := Metric{Name: "millrace_peer_queue_bytes", Help: "Bytes that wait to be sent to a node, by stream.", Kind: MetricGauge}
	limit := Metric{Name: "millrace_peer_queue_limit_bytes", Help: "Limit of the send queue to a peer, by stream.", Kind: MetricGauge}
	sent := Metric{Name: "millrace_peer_sent_bytes_total", Help: "Bytes sent to a node, by stream.", Kind: MetricCounter}
	dials := Metric{Name: "millrace_peer_connections_total", Help: "Connections made to a node, by stream.", Kind: MetricCounter}
	roundTrip := Metric{Name: "millrace_peer_round_trip_seconds", Help: "Round trip to a node, from which election timeouts are derived.", Kind: MetricGauge}
	relayed := Metric{Name: "millrace_peer_relayed", Help: "1 while the link to a node is broken and its traffic goes through a third one.", Kind: MetricGauge}
	appends := Metric{Name: "millrace_peer_replication_connections", Help: "Open connections that carry records to a node.", Kind: MetricGauge}
	var fast, slow, onDemand float64
	if links := set.Links(); links != nil {
		for _, p := range links.Numbers() {
			fast += BoolValue(p.Up && p.Fast)
			slow += BoolValue(p.Up && !p.Fast)
			onDemand += float64(p.OnDemand)
			id := strconv.Itoa(int(p.Node))
			node := [][2]string{{"peer", id}}
			up.Append(node, BoolValue(set.Alive(p.Node)))
			roundTrip.Append(node, p.RoundTrip.Seconds())
			appends.Append(node, float64(p.AppendStreams))
			relayed.Append(node, BoolValue(p.Relayed))
			for _, s := range p.Streams {
				labels := [][2]string{{"peer", id}, {"stream", s.Name}}
				waiting.Append(labels, float64(s.Queued))
				limit.Append(labels, float64(s.Limit))
				sent.Append(labels, float64(s.Sent))
				dials.Append(labels, float64(s.Connections))
			}
		}
	}
	open := familyMetric("millrace_peer_links", "Working links with other brokers, by kind: with fast or slow heartbeats, or connections dialled on demand.",
		MetricGauge, "kind", labelled{"fast", fast}, labelled{"slow", slow}, labelled{"on demand", onDemand})
	return []Metric{up, open, roundTrip, appends, relayed, waiting, limit, sent, dials}
}

func lostLeadershipsMetric(n *shard.Metrics) Metric {
	m := Metric{
		Name: "millrace_leaderships_lost_by_cause_total", Kind: MetricCounter,
		Help: "Shard leaderships that this broker lost, by cause. Nobody asked for those with no_quorum or election.",
	}
	for cause, lost := range n.LostBy {
		m.Append([][2]string{{"cause", shard.LossCause(cause).String()}}, float64(lost.Load()))
	}
	return m
}
