package v2

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"millrace/internal/server/web/rest"
	"millrace/internal/server/web/restproxy/consumer"
	"millrace/node/access"
)

// absentHeader tells a relaying broker that the instance is not here, as opposed to another 404.
const absentHeader = "Millrace-Instance-Absent"

const locateTimeout = 5 * time.Second

func (k key) path() string {
	return "/consumers/" + url.PathEscape(k.group) + "/instances/" + url.PathEscape(k.name)
}

// onInstance runs a handler on the broker that has the instance.
func (a *api) onInstance(h func(call, *instance) (any, error)) handler {
	return func(c call) (any, error) {
		k := key{c.user.Who().User(), c.PathValue("group"), c.PathValue("instance")}
		if err := rest.Require(c.user, access.Read, access.Group, k.group); err != nil {
			return nil, err
		}
		if in := a.instances.use(k); in != nil {
			if !slices.Equal(in.groups, c.user.Who().Groups()) {
				a.instances.remove(in)
				return nil, rest.Errorf(40403, "Consumer instance not found: it was deleted because the user's groups have changed. Create it again.")
			}
			return h(c, in)
		}
		if a.server.Relayed(c.Request) {
			c.w.Header().Set(absentHeader, "true")
			return nil, consumer.ErrGone()
		}
		if broker, ok := a.instances.location(k); ok {
			if found, err := a.relay(c, k, broker); found || err != nil {
				return written{}, err
			}
		}
		broker, found, err := a.locate(c, k)
		if found {
			a.instances.remember(k, broker)
			found, err = a.relay(c, k, broker)
		}
		if !found && err == nil {
			err = consumer.ErrGone()
		}
		return written{}, err
	}
}

// relay copies a broker's response, unless the instance is not there.
func (a *api) relay(c call, k key, broker int32) (found bool, err error) {
	response, err := a.server.Relay(c.Context(), broker, c.Request, c.user)
	if err != nil {
		a.instances.forget(k)
		return false, rest.Errorf(50302, "broker %d, which has the instance, did not respond: %v", broker, err)
	}
	defer response.Body.Close()
	if response.Header.Get(absentHeader) != "" {
		a.instances.forget(k)
		return false, nil
	}
	for _, name := range []string{"Content-Type", "Retry-After"} {
		if v := response.Header.Get(name); v != "" {
			c.w.Header().Set(name, v)
		}
	}
	c.w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(c.w, response.Body) // after a failure the client sees incomplete JSON
	return true, nil
}

// locate asks all other live brokers for an instance. If it is not found, an error means that some did not answer.
func (a *api) locate(c call, k key) (broker int32, found bool, err error) {
	brokers, err := c.brokers()
	if err != nil {
		return 0, false, err
	}
	ctx, cancel := context.WithTimeout(c.Context(), locateTimeout)
	defer cancel()
	type answer struct {
		broker int32
		found  bool
		err    error
	}
	answers, asked := make(chan answer, len(brokers)), 0
	for _, id := range brokers {
		if id != a.server.Broker().NodeID() {
			asked++
			go func() {
				found, err := a.probe(ctx, c, k, id)
				answers <- answer{id, found, err}
			}()
		}
	}
	for range asked {
		switch one := <-answers; {
		case one.found:
			broker, found = one.broker, true
			cancel()
		case one.err != nil:
			err = rest.Errorf(50302, "the instance may be on broker %d, which did not respond: %v", one.broker, one.err)
		}
	}
	if found {
		return broker, true, nil
	}
	return 0, false, err
}

func (a *api) probe(ctx context.Context, c call, k key, broker int32) (found bool, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, k.path()+"/assignments", http.NoBody)
	if err != nil {
		return false, fmt.Errorf("building the request: %w", err)
	}
	r.Host, r.RemoteAddr = c.Host, c.RemoteAddr
	response, err := a.server.Relay(ctx, broker, r, c.user)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
		return false, errors.New(response.Status)
	}
	return response.StatusCode == http.StatusOK, nil
}
