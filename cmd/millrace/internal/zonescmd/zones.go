package zonescmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

type options struct {
	period     time.Duration
	sinceStart bool
	prices     admin.ZonePrices
}

// Command returns `millrace zones`.
func Command(s *cli.Session) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:        "zones",
		SuggestFor: []string{"racks", "cost"},
		Short:      "Show the traffic between availability zones, and its cost",
		Long: "Measure the bytes that cross zones, by topic and cause, and the bucket requests of replication. Show their cost for 30 days " +
			"at that rate, and estimate what each replication.route would save. A zone is a value of broker.rack. " +
			"The exit code is 8 if a broker could not be counted. See docs/zones.md.",
		Example:     "  millrace zones\n  millrace zones --period 5m --price-gb 0.01\n  millrace zones --since-start --json",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE:        func(c *cobra.Command, _ []string) error { return run(s, c, o) },
	}
	f := c.Flags()
	f.DurationVar(&o.period, "period", 10*time.Second, "how long to measure")
	f.BoolVar(&o.sinceStart, "since-start", false, "count from the start of each broker, without waiting")
	f.Float64Var(&o.prices.GB, "price-gb", 0.02, "`PRICE` of a GB between zones, for both ends together")
	f.Float64Var(&o.prices.ThousandPuts, "price-puts", 0.005, "`PRICE` of 1,000 PUT or LIST requests")
	f.Float64Var(&o.prices.ThousandGets, "price-gets", 0.0004, "`PRICE` of 1,000 GET requests")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	return c
}

func (o options) check(c *cobra.Command) error {
	for _, price := range []float64{o.prices.GB, o.prices.ThousandPuts, o.prices.ThousandGets} {
		if math.IsNaN(price) || price < 0 || price > 1e9 {
			return fmt.Errorf("%v is not a price: want a number from 0 to 1e9", price)
		}
	}
	if o.sinceStart && c.Flags().Changed("period") {
		return errors.New("--period and --since-start exclude each other")
	}
	if o.period < time.Second {
		return fmt.Errorf("--period %v: want at least 1s", o.period)
	}
	return nil
}

func run(s *cli.Session, c *cobra.Command, o options) error {
	if err := o.check(c); err != nil {
		return cli.Usage(c, err)
	}
	if o.sinceStart {
		o.period = 0
	}
	// --timeout limits each of the two samples, and not the period between them.
	return s.Do(c.Context(), func(_ context.Context, k admin.Client) error {
		if o.period > 0 {
			s.Note("measuring for %v", o.period)
		}
		bill, err := k.Zones(c.Context(), o.period, o.prices)
		if err != nil {
			return err
		}
		if err := s.Print(bill, func() error { return printBill(s, bill) }); err != nil {
			return err
		}
		return incomplete(bill)
	})
}

func counted(b admin.ZoneBroker) bool { return b.NotCounted == "" }

// incomplete returns a failure unless every broker is counted.
func incomplete(bill *admin.ZoneBill) error {
	if bill.Complete {
		return nil
	}
	var missing []int32
	for _, b := range bill.Brokers {
		if !counted(b) {
			missing = append(missing, b.ID)
		}
	}
	f := &cli.Failure{
		Exit: cli.ExitInconclusive, Message: "the traffic of " + human.Brokers(missing) + " is unknown",
		Hint: "see `millrace cluster describe`, and try again",
	}
	if slices.ContainsFunc(bill.Brokers, func(b admin.ZoneBroker) bool { return b.Zone == "" }) {
		f.Hint = "start each broker with its availability zone as --rack or broker.rack"
	}
	return f
}
