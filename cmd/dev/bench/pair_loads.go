//go:build linux

package main

import (
	"strings"
	"time"
)

// pairLoad is one row of loads, by the name that --loads uses.
type pairLoad struct {
	name, title string
	steady      float64 // records, or transactions, a second of the run at a steady rate after the one at full speed: well below that
	load        func(*load)
}

func (pl pairLoad) kind() string {
	l := defaults("produce")
	pl.load(&l)
	return l.kind
}

var pairLoads = []pairLoad{
	{"p1k", "produce 1 KiB, 1 partition", 100_000, func(l *load) { l.records = 600_000 }},
	{"p1k12", "produce 1 KiB, 12 partitions", 100_000, func(l *load) { l.records, l.partitions = 600_000, 12 }},
	{"p64k", "produce 1 KiB, 64 KiB batches, 12 partitions", 60_000, func(l *load) { l.records, l.batchBytes, l.partitions = 600_000, 66<<10, 12 }},
	{"p100", "produce 100 B, 6 partitions", 500_000, func(l *load) { l.records, l.size, l.partitions = 3_000_000, 100, 6 }},
	{"plz4", "produce 1 KiB, lz4, 6 partitions", 60_000, func(l *load) { l.records, l.codec, l.partitions = 600_000, "lz4", 6 }},
	{"psmall", "produce 1 KiB, 16 KiB batches, no linger, 64 partitions", 20_000, func(l *load) {
		l.records, l.batchBytes, l.linger, l.partitions = 300_000, 16<<10, 0, 64
	}},
	{"tiny", "200 producers, 1 KiB batches, 100 partitions", 0, rawRequests(1, 200, 100)},
	{"small", "12 producers, 15 KiB batches, 12 partitions", 0, rawRequests(15, 12, 12)},
	{"smallwide", "12 producers, 15 KiB batches, 1,000 partitions", 0, rawRequests(15, 12, widePartitions)},
	{"pwide", "produce 1 KiB, 16 KiB batches, 1,000 partitions", 20_000, wideBatches},
	{"cwide", "consume 1 KiB, 1,000 partitions", 0, wideRead},
	{"c1k", "consume 1 KiB, 1 partition", 0, func(l *load) { l.kind, l.records = "consume", 600_000 }},
	{"lat", "2,000 records of 1 KiB a second", 0, func(l *load) { l.kind, l.duration = "latency", 15*time.Second }},
	{"txn1", "transactions of 1 record, 1 producer", 50, transactions(1, 1)},
	{"txn10", "transactions of 10 records, 1 producer", 50, transactions(10, 1)},
	{"txn1000", "transactions of 1,000 records, 1 producer", 50, transactions(1000, 1)},
	{"txn1x50", "transactions of 1 record, 50 producers", 1000, transactions(1, 50)},
	{"txn10x50", "transactions of 10 records, 50 producers", 1000, transactions(10, 50)},
	{"txn1000x50", "transactions of 1,000 records, 50 producers", 150, transactions(1000, 50)},
	{"txnread", "consume transactions of 1,000 records", 0, func(l *load) { l.kind, l.records, l.each = "isolation", 600_000, 1000 }},
}

// rawRequests are sent by rawProducers, so that the broker is the limit.
func rawRequests(each, producers, partitions int) func(*load) {
	return func(l *load) {
		l.kind, l.each, l.clients, l.partitions = "requests", each, producers, partitions
		l.rate, l.duration = 0, 3*time.Second
	}
}

// transactions are of so many records each, in six partitions.
func transactions(each, producers int) func(*load) {
	return func(l *load) {
		l.kind, l.each, l.clients, l.partitions, l.duration = "txn", each, producers, 6, 5*time.Second
	}
}

// transactional is the name by which --loads chooses all loads with transactions. Without it they are left out.
const transactional = "txn"

// chosen reports whether name is that of the load or of its set.
func (pl pairLoad) chosen(name string) bool {
	switch {
	case name == pl.name:
		return true
	case pl.kind() == "service":
		return name == "services"
	case strings.HasPrefix(pl.name, transactional):
		return name == transactional
	case strings.HasPrefix(pl.kind(), "client-"):
		return name == defaultClients
	}
	return name == ""
}
