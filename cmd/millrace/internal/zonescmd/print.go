package zonescmd

import (
	"fmt"
	"math"
	"slices"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func printBill(s *cli.Session, bill *admin.ZoneBill) error {
	if slices.ContainsFunc(bill.Brokers, counted) {
		lines := linesOf(bill)
		if err := printTraffic(s, bill, lines); err != nil {
			return err
		}
		if err := printCosts(s, bill, lines); err != nil {
			return err
		}
		printCaveats(s, bill)
	}
	for _, b := range bill.Brokers {
		if !counted(b) {
			cli.Printf(s.Out, "Broker %d is not counted: %s.\n", b.ID, b.NotCounted)
		}
	}
	return nil
}

// linesOf returns the rows of both tables. No topic's name has parentheses.
func linesOf(bill *admin.ZoneBill) []admin.ZoneLine {
	lines := slices.Clone(bill.Topics)
	other, total := bill.Other, bill.Total
	if other != (admin.ZoneLine{}) {
		other.Topic = "(other)"
		lines = append(lines, other)
	}
	total.Topic = "(total)"
	return append(lines, total)
}

func printTraffic(s *cli.Session, bill *admin.ZoneBill, lines []admin.ZoneLine) error {
	cli.Printf(s.Out, "Bytes between zones %s:\n", periodOf(bill))
	t := s.Subtable("TOPIC", "REPLICATION", "REPAIR", "PRODUCERS", "CONSUMERS", "VIA BUCKET", "PUTS", "GETS")
	for _, l := range lines {
		cell := func(b adminapi.ZoneBytes) string { return crossing(b, bill.Complete) }
		t.Row(l.Topic, cell(l.Replication), cell(l.Repair), cell(l.Producers), cell(l.Consumers),
			human.Bytes(l.Sum().Bucket), int64(math.Round(l.Puts)), int64(math.Round(l.Gets)))
	}
	return t.Flush()
}

func periodOf(bill *admin.ZoneBill) string {
	if bill.PeriodSeconds > 0 {
		return "in " + human.Seconds(bill.PeriodSeconds)
	}
	shortest, longest := math.Inf(1), 0.0
	for _, b := range bill.Brokers {
		if counted(b) {
			shortest, longest = min(shortest, b.Seconds), max(longest, b.Seconds)
		}
	}
	return fmt.Sprintf("since the brokers started, %s to %s ago", human.Seconds(shortest), human.Seconds(longest))
}

// crossing formats the bytes that crossed zones. It never shows a lower limit as an exact figure.
func crossing(b adminapi.ZoneBytes, complete bool) string {
	switch {
	case b.Unknown == 0 && complete:
		return human.Bytes(b.CrossZone)
	case b.CrossZone == 0:
		return "unknown"
	}
	return ">= " + human.Bytes(b.CrossZone)
}

func printCosts(s *cli.Session, bill *admin.ZoneBill, lines []admin.ZoneLine) error {
	p := bill.Prices
	cli.Printf(s.Out, "\nCost of 30 days at this rate, at %v a GB, %v for 1,000 PUTs and %v for 1,000 GETs:\n", p.GB, p.ThousandPuts, p.ThousandGets)
	t := s.Subtable("TOPIC", "ROUTE", "COST", "LINK SAVES", "MIXED SAVES", "BUCKET SAVES")
	for _, l := range lines {
		cost := amount(l.MonthlyCost)
		if l.Sum().Unknown > 0 || !bill.Complete {
			cost = ">= " + cost
		}
		t.Row(l.Topic, human.OrDash(l.Route), cost, amount(l.MonthlySaving.Link), amount(l.MonthlySaving.Mixed), amount(l.MonthlySaving.Bucket))
	}
	return t.Flush()
}

func amount(v float64) string {
	if math.Abs(v) < 0.005 { // not "-0.00"
		v = 0
	}
	return fmt.Sprintf("%.2f", v)
}

func printCaveats(s *cli.Session, bill *admin.ZoneBill) {
	cli.Printf(s.Out, "\nSavings are estimates for steady traffic, with all topics on that route.\n")
	for _, route := range []string{"mixed", "bucket"} {
		var light []int32
		for _, b := range bill.Brokers {
			if slices.Contains(b.TooLight, route) {
				light = append(light, b.ID)
			}
		}
		if len(light) > 0 {
			cli.Printf(s.Out, "With %s, %s would stay on links: the traffic is too light to pay for the requests.\n", route, human.Brokers(light))
		}
	}
	for _, l := range bill.Topics {
		if l.LatencyLimited {
			cli.Printf(s.Out, "Topic %s is acknowledged over links, as in mixed, because the bucket's latency limits its producers. "+
				"Tuning them (batch.size, linger.ms) would save %s in 30 days.\n", l.Topic, amount(max(l.MonthlySaving.Bucket, 0)))
		} else if l.MissesSavings() {
			cli.Printf(s.Out, "Topic %s has the route %s, but much of it took links. Its commits may be late, "+
				"its partitions still moving, or the store failing (see `millrace cluster health`).\n", l.Topic, l.Route)
		}
	}
	if r := bill.Requests; r != (adminapi.BucketRequests{}) {
		cli.Printf(s.Out, "Bucket requests: %d PUT, %d GET, %d DELETE, %d LIST. Topics share them in proportion to their bytes.\n", r.Put, r.Get, r.Delete, r.List)
	}
	total := bill.Total
	if total.Producers.Unknown+total.Consumers.Unknown > 0 {
		cli.Printf(s.Out, "The client's zone is unknown for %s produced and %s consumed. Set client.rack.networks on the brokers.\n",
			human.Bytes(total.Producers.Unknown), human.Bytes(total.Consumers.Unknown))
	}
	if unknown := total.Replication.Unknown + total.Repair.Unknown; unknown > 0 {
		cli.Printf(s.Out, "The other broker's zone is unknown for %s.\n", human.Bytes(unknown))
	}
}
