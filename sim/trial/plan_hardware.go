package trial

import "millrace/sim"

// checkHardware returns an error if Plan.Hardware is invalid.
func (p *Plan) checkHardware() error {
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
