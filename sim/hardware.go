package sim

import (
	"cmp"
	"fmt"
	"time"
)

// Hardware limits the volumes and the network of a node. A field that is zero has the value of the profile.
type Hardware struct {
	// Profile is "baseline" (a general-purpose cloud volume, and the default), "fast" (a provisioned one) or "nvme".
	Profile string `json:",omitempty"`
	// Bandwidth, in bytes per second, and IOPS limit the reads and writes of each volume together.
	Bandwidth int64 `json:",omitempty"`
	IOPS      int64 `json:",omitempty"`
	// Latency is added to each request to a volume. It does not delay other requests.
	Latency time.Duration `json:",omitempty"`
	// PageCache is the size of the machine's page cache in bytes.
	PageCache int64 `json:",omitempty"`
	// Network is the machine's bandwidth in each direction, in bytes per second.
	Network int64 `json:",omitempty"`
}

var hardwareProfiles = map[string]Hardware{
	"baseline": {Bandwidth: 125 << 20, IOPS: 3000, Latency: time.Millisecond, Network: 625e6},
	"fast":     {Bandwidth: 1000 << 20, IOPS: 16_000, Latency: 500 * time.Microsecond, Network: 1250e6},
	"nvme":     {Bandwidth: 2000 << 20, IOPS: 100_000, Latency: 100 * time.Microsecond, Network: 3125e6},
}

const defaultPageCache = 1 << 30

// Resolve returns the hardware with every field set, or an error if the profile is unknown or a limit is invalid.
func (h Hardware) Resolve() (Hardware, error) {
	h.Profile = cmp.Or(h.Profile, "baseline")
	profile, ok := hardwareProfiles[h.Profile]
	if !ok {
		return h, fmt.Errorf("unknown hardware profile %q; use baseline, fast or nvme", h.Profile)
	}
	if lowest := min(h.Bandwidth, h.IOPS, h.PageCache, h.Network); lowest < 0 {
		return h, fmt.Errorf("a hardware limit is negative: %d", lowest)
	}
	if h.Latency < 0 || h.Latency > time.Second {
		return h, fmt.Errorf("the latency of a volume is %v; it must be between 0 and 1s", h.Latency)
	}
	h.Bandwidth = cmp.Or(h.Bandwidth, profile.Bandwidth)
	h.IOPS = cmp.Or(h.IOPS, profile.IOPS)
	h.Latency = cmp.Or(h.Latency, profile.Latency)
	h.PageCache = cmp.Or(h.PageCache, defaultPageCache)
	h.Network = cmp.Or(h.Network, profile.Network)
	return h, nil
}

// SetHardware limits a node before its first boot. The limits also apply to the disks that replace its own.
func (n *Node) SetHardware(h Hardware) error {
	h, err := h.Resolve()
	if err != nil {
		return err
	}
	n.hardware = &h
	return nil
}

// resource is a volume. It serves requests in their order of arrival.
type resource struct{ busyUntil int64 }

// reserve queues a request that occupies the resource for ns, and returns the time at which it ends.
func (r *resource) reserve(now, ns int64) int64 {
	r.busyUntil = max(r.busyUntil, now) + ns
	return r.busyUntil
}

// timeFor returns the nanoseconds that an amount takes at a rate per second.
func timeFor(amount, rate int64) int64 { return amount * int64(time.Second) / rate }
