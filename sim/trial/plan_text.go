package trial

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// String returns the plan as indented JSON.
func (p *Plan) String() string {
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return fmt.Sprint(err)
	}
	return string(b)
}

// ReadPlan parses and validates a plan in JSON. It rejects unknown fields.
func ReadPlan(b []byte) (*Plan, error) {
	p := new(Plan)
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(p); err != nil {
		return nil, fmt.Errorf("read plan: %w", err)
	}
	if err := CheckNodes(p.Nodes); err != nil {
		return nil, fmt.Errorf("read plan: %d nodes: %w", p.Nodes, err)
	}
	for _, c := range p.Crashes {
		if c.Node < currentLeader || c.Node == 0 || c.Node > p.Nodes {
			return nil, fmt.Errorf("read plan: a crash of node %d of %d", c.Node, p.Nodes)
		}
	}
	for _, kind := range workloadTypes() {
		if kind.validate == nil {
			continue
		}
		if err := kind.validate(p); err != nil {
			return nil, fmt.Errorf("read plan: %w", err)
		}
	}
	return p, nil
}
