package v2

import (
	"sync"
	"time"

	"millrace/internal/server/web/rest"
	"millrace/internal/server/web/restproxy/consumer"
)

const (
	maxInstances        = 500
	maxInstancesPerUser = 100
	maxLocations        = 10_000
	idleTimeout         = 5 * time.Minute
)

// key includes the user, so that others can neither use an instance nor learn of it.
type key struct{ user, group, name string }

type instance struct {
	*consumer.Consumer
	key     key
	format  string
	timeout time.Duration
	expiry  *time.Timer
	// groups are those of the login that created the instance. Its Kafka clients keep them.
	groups []string
}

// instances holds this broker's instances, and remembers the brokers of others.
type instances struct {
	mu        sync.Mutex
	local     map[key]*instance
	locations map[key]int32
}

// add registers an instance, which is removed after idle without a request.
func (t *instances) add(in *instance, perUser int, idle time.Duration) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := 0
	for k := range t.local {
		if k.user == in.key.user {
			own++
		}
	}
	switch {
	case t.local[in.key] != nil:
		return errExists(in.key)
	case len(t.local) >= maxInstances:
		return rest.Errorf(429, "this broker has reached its limit of %d consumer instances; delete unused ones", maxInstances)
	case own >= perUser:
		return rest.Errorf(429, "%s has reached the limit of %d consumer instances on this broker; delete unused ones", in.key.user, perUser)
	case t.local == nil:
		t.local = map[key]*instance{}
	}
	t.local[in.key], in.expiry = in, time.AfterFunc(idle, func() { t.remove(in) })
	return nil
}

func errExists(k key) error {
	return rest.Errorf(40902, "Consumer instance %s already exists in group %s.", k.name, k.group)
}

// use returns a local instance and postpones its expiry, or returns nil. No request lasts as long as idleTimeout.
func (t *instances) use(k key) *instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.local[k]
	if in != nil {
		in.expiry.Reset(idleTimeout)
	}
	return in
}

func (t *instances) remove(in *instance) {
	t.mu.Lock()
	if t.local[in.key] == in {
		delete(t.local, in.key)
	}
	in.expiry.Stop()
	t.mu.Unlock()
	in.Close()
}

func (t *instances) close() {
	var closing sync.WaitGroup
	t.mu.Lock()
	for _, in := range t.local {
		closing.Go(func() { t.remove(in) })
	}
	t.mu.Unlock()
	closing.Wait()
}

func (t *instances) location(k key) (broker int32, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	broker, ok = t.locations[k]
	return broker, ok
}

func (t *instances) remember(k key, broker int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.locations == nil || len(t.locations) >= maxLocations {
		t.locations = map[key]int32{}
	}
	t.locations[k] = broker
}

func (t *instances) forget(k key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.locations, k)
}
