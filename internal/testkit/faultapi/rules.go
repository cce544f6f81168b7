package faultapi

import (
	"cmp"
	"net/http"
	"time"

	"millrace/internal/server/web/rest"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
)

// maxRules limits the memory of rules, which stay after their last hit, and the work for each request.
const maxRules = 10_000

// newRule is a Rule in which a limit of 0 differs from an absent one.
type newRule struct {
	faultwire.Rule
	Times  *int     `json:"times"`
	Chance *float64 `json:"chance"`
}

// parse refuses a limit of 0, which a faultrule.Rule would take for no limit.
func (r newRule) parse() (faultrule.Rule, error) {
	const zero = "%s must be greater than 0; omit it to hit every selected request, or add no rule to hit none"
	if r.Times != nil {
		if *r.Times == 0 {
			return faultrule.Rule{}, rest.Errorf(http.StatusBadRequest, zero, "times")
		}
		r.Rule.Times = *r.Times
	}
	if r.Chance != nil {
		if *r.Chance == 0 {
			return faultrule.Rule{}, rest.Errorf(http.StatusBadRequest, zero, "chance")
		}
		r.Rule.Chance = *r.Chance
	}
	return parseRule(r.Rule)
}

func (a *api) addRule(_ *http.Request, r newRule) (any, error) {
	rule, err := r.parse()
	if err = cmp.Or(err, a.checkOptional(r.Broker)); err != nil {
		return nil, err
	}
	if len(a.rules.Rules()) >= maxRules {
		return nil, rest.Errorf(http.StatusUnprocessableEntity, "there are %d rules already; delete some", maxRules)
	}
	id, err := a.rules.Add(rule)
	if err != nil {
		return nil, rest.Errorf(http.StatusBadRequest, "%v", err)
	}
	return a.status(id)
}

func (a *api) status(id int) (faultwire.RuleStatus, error) {
	s, ok := a.rules.Rule(id)
	if !ok {
		return faultwire.RuleStatus{}, rest.Errorf(http.StatusNotFound, "there is no rule %d", id)
	}
	return statusOf(s), nil
}

func (a *api) listRules(*http.Request) (any, error) {
	list := faultwire.Rules{Rules: []faultwire.RuleStatus{}}
	for _, s := range a.rules.Rules() {
		list.Rules = append(list.Rules, statusOf(s))
	}
	return list, nil
}

func (a *api) clearRules(r *http.Request) (any, error) {
	defer a.rules.Clear()
	return a.listRules(r)
}

func (a *api) namedRule(r *http.Request) (faultwire.RuleStatus, error) {
	id, err := parseNumber("rule id", r.PathValue("id"))
	if err != nil {
		return faultwire.RuleStatus{}, err
	}
	return a.status(int(id))
}

func (a *api) getRule(r *http.Request) (any, error) { return a.namedRule(r) }

func (a *api) deleteRule(r *http.Request) (any, error) {
	s, err := a.namedRule(r)
	if err != nil {
		return nil, err
	}
	a.rules.Remove(s.ID)
	return s, nil
}

// maxDelay keeps a delay far from overflowing a time.Duration.
const maxDelay = 24 * time.Hour

func parseRule(r faultwire.Rule) (faultrule.Rule, error) {
	if r.DelayMs < 0 || r.DelayMs > float64(maxDelay.Milliseconds()) {
		return faultrule.Rule{}, rest.Errorf(http.StatusBadRequest, "the delay must be between 0 and %d ms", maxDelay.Milliseconds())
	}
	return faultrule.Rule{
		API: r.API, Topic: r.Topic, ClientID: r.ClientID, Broker: r.Broker, Nth: r.Nth, Times: r.Times, Chance: r.Chance,
		Action: faultrule.Action(r.Action), Error: r.Error, Delay: time.Duration(r.DelayMs * float64(time.Millisecond)), Force: r.Force,
	}, nil
}

func statusOf(s faultrule.Status) faultwire.RuleStatus {
	return faultwire.RuleStatus{ID: s.ID, Matches: s.Matches, Hits: s.Hits,
		API: s.API, Topic: s.Topic, ClientID: s.ClientID, Broker: s.Broker, Nth: s.Nth, Times: s.Times, Chance: s.Chance,
		Action: string(s.Action), Error: s.Error, DelayMs: float64(s.Delay) / float64(time.Millisecond), Force: s.Force}
}
