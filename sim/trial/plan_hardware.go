package trial

import (
	"fmt"

	"millrace/sim"
)

const reachedVolumeRequest = "(hardware) a request to a limited volume"

// addHardware gives the brokers one of the profiles. The page cache is as small as a seed's data, so reads cost too.
func addHardware(d *sim.Draws, p *Plan) {
	p.Hardware = &sim.Hardware{
		Profile: sim.Pick(d, "baseline", "baseline", "fast", "nvme"), PageCache: d.Skewed(64<<10, 16<<20),
	}
}

func unlimitedHardware(p *Plan) []*Plan {
	if p.Hardware == nil {
		return nil
	}
	return []*Plan{p.clone(func(c *Plan) { c.Hardware = nil })}
}

func describeHardware(p *Plan) []string {
	if p.Hardware == nil {
		return nil
	}
	limits, _ := p.Hardware.Resolve() // validateHardware has accepted it
	return []string{fmt.Sprintf("the brokers have the hardware %+v", limits)}
}

func validateHardware(p *Plan) error {
	if p.Hardware == nil {
		return nil
	}
	_, err := p.Hardware.Resolve()
	return err
}

// addMachine adds the node of a broker, with the plan's hardware.
func (t *trial) addMachine(name string) *sim.Node {
	n := t.world.AddNode(name)
	if t.plan.Hardware == nil {
		return n
	}
	if err := n.SetHardware(*t.plan.Hardware); err != nil {
		t.world.Fail(err)
	}
	return n
}

// noteVolumeRequest records the first use of a limited volume. R1 would take later ones for repeated log lines.
func (t *trial) noteVolumeRequest() {
	if t.world.Reached()[reachedVolumeRequest] == 0 {
		t.world.Reach(reachedVolumeRequest)
	}
}
