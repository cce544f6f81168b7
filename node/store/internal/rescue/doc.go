// Package rescue recovers the partitions of shards that have lost their quorum, and restores the replicas of lost disks
// (lost_replicas.go). Package recovery makes the decisions, and package store defines the terms.
//
// The catalog fences a shard that has lost its quorum (rescuer.go). Its remaining replicas
// promise never to participate in it again. The best of their logs becomes authoritative and is repaired from the
// others. The partitions then move, as if sealed, to new shards of the remaining replicas.
//
// Every acknowledged entry is in the logs of a majority. Nothing is lost, therefore, if more replicas have promised
// than a minority has and the best log has no holes; package recovery decides that. Half of the replicas suffice, and
// the shard is then fenced automatically after the session timeout. A shard of two is not: it
// continues on a grant, and only an eligible replica has all entries. Otherwise the partitions stay offline
// until their other brokers return or an operator accepts the loss. The queues of share groups are then rewound with
// their log, and all their locks end, because the lost offsets will name other records.
//
// A recovered catalog may list a shard as running that a lost change has fenced. Its replicas then ask for the fence
// again (fence.go).
//
// # Formats
//
// The calls, in the notation of package store:
//
//	call 20, survivor     version u8 (0) | shard u; response: version u8 (0) | replica u | fence that it has promised to obey u |
//	                      u8: 1 lost its log, 2 dropped a tail | term and index of the last entry, both u | partitions that lack records:
//	                      count u, { topic id 16 | index z | missing offsets z } ...
//	call 21, intact       as call 20; response: version u8 (0) | count u, { topic id 16 | index z | offset below which
//	                      the replica has all committed records z } ...; the request may end with u8 (1), which
//	                      adds to each partition: high watermark z | count u, { a hole's start z | end z } ...
package rescue
