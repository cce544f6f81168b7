package core

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store"
)

// StoreLoader loads the key store and the trust store of a TLS listener. Any task may call it.
type StoreLoader interface {
	// Prepare loads the stores that the properties name, with the dynamic configs on top. New connections use them after
	// commit. With compare, the certificate's names must fit those in use, as ssl.allow.dn.changes and ssl.allow.san.changes say.
	Prepare(dynamic map[string]string, compare bool) (commit func(), err error)
}

// ListenerStores keeps the stores of TLS listeners in line with the broker's dynamic configs (KIP-226).
type ListenerStores struct {
	host      host.Host
	node      string // the name of the broker's config resource
	listeners []Listener
	passwords config.PasswordEncoder
	// applied are, by listener, the dynamic configs that were last tried. They belong to the task once it runs.
	applied []map[string]string
	// static holds, by listener, the error from loading the stores of the properties.
	static  []error
	reloads *host.Queue[storeReload]
}

// storeReload asks the task to apply the catalog, and to read the stores that the changes name even if their values are the same.
type storeReload struct {
	changes []catalog.ConfigChange
	done    *host.Future[struct{}]
}

// loadStores loads the stores of the properties. A broker with data may continue without them, since dynamic configs may have
// replaced them before they expired.
func loadStores(h host.Host, c *Config) (*ListenerStores, error) {
	s := &ListenerStores{host: h, passwords: config.PasswordEncoderOf(c.Properties)}
	for _, l := range c.Listeners {
		if l.Stores == nil {
			continue
		}
		commit, err := l.Stores.Prepare(nil, false)
		if err == nil {
			commit()
		} else {
			err = fmt.Errorf("%w: the listener %s: %w", ErrConfig, l.Name, err)
			if _, hasData := datadir.NodeOf(h.Disk); !hasData {
				return nil, err
			}
			h.Log.Warn("the stores in the properties cannot be loaded; the start fails unless dynamic configs replace them", "error", err)
		}
		s.listeners, s.static, s.applied = append(s.listeners, l), append(s.static, err), append(s.applied, nil)
	}
	return s, nil
}

// start applies the dynamic configs before the first client is served, and then follows the catalog.
func (s *ListenerStores) start(set *store.Set, node int32) error {
	s.node = strconv.Itoa(int(node))
	image := set.Catalog()
	s.warnIgnored(image)
	for i := range s.listeners {
		if !s.apply(image, i, nil) && s.static[i] != nil {
			return s.static[i]
		}
	}
	if len(s.listeners) == 0 {
		return nil
	}
	w := s.host.Tasks.NewWaiter()
	s.reloads = host.NewQueue[storeReload](s.host.Tasks, 16, w)
	s.host.Tasks.Go("node.keystore-reload", func() { s.run(set, w) })
	return nil
}

func (s *ListenerStores) run(set *store.Set, w host.Waiter) {
	set.WatchCatalog(w)
	defer set.UnwatchCatalog(w)
	for {
		reloads, more := s.reloads.Drain(nil)
		var changes []catalog.ConfigChange
		for _, r := range reloads {
			changes = append(changes, r.changes...)
		}
		for i := range s.listeners {
			s.apply(set.Catalog(), i, changes)
		}
		for _, r := range reloads {
			r.done.Set(struct{}{})
		}
		if !more {
			return
		}
		if len(reloads) == 0 {
			w.Wait()
		}
	}
}

func (s *ListenerStores) stop() {
	if s.reloads != nil {
		s.reloads.Close()
	}
}

// dynamic are the dynamic configs of a listener's stores, as they are stored.
func (s *ListenerStores) dynamic(image *catalog.Image, l *Listener) map[string]string {
	configs, values := image.Configs(catalog.ResourceBroker, s.node), map[string]string{}
	for _, name := range l.storeNames() {
		if v, ok := configs.Get(name); ok {
			values[name] = v
		}
	}
	return values
}

// prepare is StoreLoader.Prepare for configs whose passwords may be encrypted.
func (s *ListenerStores) prepare(l *Listener, stored map[string]string, compare bool) (commit func(), err error) {
	dynamic := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if dynamic[name], _, err = s.passwords.Decrypt(name, stored[name]); err != nil {
			return nil, err
		}
	}
	return l.Stores.Prepare(dynamic, compare)
}

func (l *Listener) storeNames() []string { return config.Listener{Name: l.Name}.StoreNames() }

// setsStores reports whether one of the changes sets a store setting of the listener. As in Kafka, that reloads the files.
func (l *Listener) setsStores(changes []catalog.ConfigChange) bool {
	return slices.ContainsFunc(changes, func(c catalog.ConfigChange) bool {
		return c.Op != catalog.ConfigDelete && slices.Contains(l.storeNames(), c.Name)
	})
}

// apply loads a listener's stores if their configs have changed, and reports whether it did. If that fails the previous
// stores stay, as in Kafka: only a running broker lets an administrator correct its dynamic configs.
func (s *ListenerStores) apply(image *catalog.Image, i int, changes []catalog.ConfigChange) bool {
	l := &s.listeners[i]
	dynamic := s.dynamic(image, l)
	if maps.Equal(dynamic, s.applied[i]) && !l.setsStores(changes) {
		return false
	}
	s.applied[i] = dynamic
	commit, err := s.prepare(l, dynamic, false)
	if err != nil {
		s.host.Log.Error("the dynamic key store or trust store cannot be loaded; the previous stores stay in use", "listener", l.Name, "error", err)
		return false
	}
	commit()
	s.host.Log.Info("key store and trust store loaded", "listener", l.Name)
	return true
}

// rotates reports whether a name is a store setting of one of the TLS listeners.
func (s *ListenerStores) rotates(name string) bool {
	return slices.ContainsFunc(s.listeners, func(l Listener) bool { return slices.Contains(l.storeNames(), name) })
}

// Check refuses a change of broker configs that leaves stores which cannot be loaded, or names stores that no listener uses.
func (s *ListenerStores) Check(before, after *catalog.Image, command catalog.SetConfigs) error {
	if command.Type != catalog.ResourceBroker {
		return nil
	}
	for _, c := range command.Changes {
		switch {
		case c.Op == catalog.ConfigDelete || config.StoreKey(c.Name) == nil:
		case command.Name != s.node:
			return fmt.Errorf("%s cannot be set for all brokers: name one broker", c.Name)
		case !s.rotates(c.Name):
			return fmt.Errorf("%s: this broker has no TLS listener of that name, in lower case", c.Name)
		}
	}
	for i := range s.listeners {
		l := &s.listeners[i]
		dynamic := s.dynamic(after, l)
		if maps.Equal(dynamic, s.dynamic(before, l)) && !l.setsStores(command.Changes) {
			continue
		}
		if _, err := s.prepare(l, dynamic, true); err != nil {
			var names []string
			for _, c := range command.Changes {
				if c.Op != catalog.ConfigClear {
					names = append(names, c.Name)
				}
			}
			return fmt.Errorf("the stores of the listener %s cannot be used after a change of %v: %w", l.Name, names, err)
		}
	}
	return nil
}

// Reload returns once a committed change of configs is in effect for new connections.
func (s *ListenerStores) Reload(command catalog.SetConfigs) {
	if s.reloads == nil || command.Type != catalog.ResourceBroker || command.Name != s.node {
		return
	}
	if r := (storeReload{command.Changes, host.NewFuture[struct{}](s.host.Tasks)}); s.reloads.Put(r) {
		r.done.Get()
	}
}

// warnIgnored warns about dynamic security configs that have no effect, which earlier releases accepted.
func (s *ListenerStores) warnIgnored(image *catalog.Image) {
	for _, resource := range []string{s.node, ""} {
		for _, name := range image.Configs(catalog.ResourceBroker, resource).Names() {
			if config.StaticSecurity(name) || (config.StoreKey(name) != nil && (resource == "" || !s.rotates(name))) {
				s.host.Log.Warn("a dynamic config has no effect: delete it, and set it in the properties", "name", name)
			}
		}
	}
}
