//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"
)

// waitPatience is how long two brokers get to lead all partitions before they are asked why they do not. A
// starting broker reports a wait after ten seconds.
const waitPatience = 15 * time.Second

// waitCounts counts the restarts of two brokers without the third, and those in which they waited for it.
type waitCounts struct{ restarts, partitions, quorum int }

func (w waitCounts) String() string {
	return fmt.Sprintf("two of three brokers restarted first %d times; "+
		"the controller quorum waited %d times, and only partitions %d times", w.restarts, w.quorum, w.partitions)
}

// awaitTwo returns when two brokers lead all partitions, or report that they wait for the third.
func (c *cluster) awaitTwo(ctx context.Context, two []int, third int) error {
	c.waits.restarts++
	report := fmt.Sprint("waits for broker ", third+1)
	for {
		patience, cancel := context.WithTimeout(ctx, waitPatience)
		err := c.awaitReady(patience, two)
		if err == nil {
			_, err = c.leaders(patience, two)
		}
		timedOut := patience.Err() != nil && ctx.Err() == nil
		cancel()
		switch {
		case err == nil || !timedOut:
			return err
		case strings.Contains(c.readiness(ctx, two[0])+c.readiness(ctx, two[1]), report):
			c.waits.quorum++
			fmt.Println("  the controller quorum", report)
			return nil
		case strings.Contains(c.health(ctx), report):
			c.waits.partitions++
			fmt.Println("  a partition", report)
			return nil
		}
	}
}

// readiness returns the body of a broker's /readyz, or nothing.
func (c *cluster) readiness(ctx context.Context, i int) string {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.http[i]+"/readyz", nil)
	if err != nil {
		return ""
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return ""
	}
	defer a.Body.Close()
	body, _ := io.ReadAll(a.Body)
	return string(body)
}

// health returns the output of `cluster health`, which fails while a broker is down.
func (c *cluster) health(ctx context.Context) string {
	brokers := strings.Join(c.Brokers(), ",")
	out, _ := exec.CommandContext(ctx, c.binary, "cluster", "health", "--brokers", brokers).Output()
	return string(out)
}
