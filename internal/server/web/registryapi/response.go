package registryapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/endpoint"
	"millrace/node/schemas"
)

const defaultMediaType = "application/vnd.schemaregistry.v1+json"

var mediaTypes = [...]string{defaultMediaType, "application/vnd.schemaregistry+json", "application/json"}

type object = map[string]any

// rawText is a response that is written as it is.
type rawText string

// noContent is the response of status 204.
type noContent struct{}

func serve(service *registry.Service, handle handler) endpoint.Handler {
	return func(w http.ResponseWriter, r *http.Request, u endpoint.User) {
		mediaType, ok := negotiate(r.Header.Get("Accept"))
		w.Header().Set("Content-Type", mediaType)
		if !ok {
			writeError(w, plainError(http.StatusNotAcceptable))
			return
		}
		ctx := registry.OnStale(r.Context(), func() { w.Header().Set(adminapi.StaleHeader, "true") })
		c := &call{ctx: ctx, registry: service, user: u, request: r, query: r.URL.Query()}
		defer c.lease.Release()
		if err := c.checkParameters(); err != nil {
			writeError(w, err)
			return
		}
		value, err := handle(c)
		if err != nil {
			writeError(w, err)
			return
		}
		write(w, value)
	}
}

// write ignores errors, which mean that the client has gone.
func write(w http.ResponseWriter, value any) {
	switch value := value.(type) {
	case noContent:
		w.WriteHeader(http.StatusNoContent)
	case rawText:
		io.WriteString(w, string(value))
	default:
		var text strings.Builder
		e := json.NewEncoder(&text)
		e.SetEscapeHTML(false)
		e.Encode(value)
		io.WriteString(w, strings.TrimSuffix(text.String(), "\n"))
	}
}

func writeError(w http.ResponseWriter, err error) {
	e, ok := errors.AsType[*registry.Error](err)
	if errors.Is(err, schema.ErrBusy) {
		e = &registry.Error{Status: http.StatusServiceUnavailable, Code: http.StatusServiceUnavailable, Message: err.Error()}
	} else if !ok {
		e = &registry.Error{Status: http.StatusInternalServerError, Code: http.StatusInternalServerError, Message: err.Error()}
	}
	if e.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(e.Status)
	write(w, object{"error_code": e.Code, "message": e.Message})
}

func plainError(status int) *registry.Error {
	return &registry.Error{Status: status, Code: status, Message: fmt.Sprintf("HTTP %d %s", status, http.StatusText(status))}
}

func invalid(code int, format string, args ...any) error {
	return &registry.Error{Status: http.StatusUnprocessableEntity, Code: code, Message: fmt.Sprintf(format, args...)}
}

func unsupported(what string) error {
	return invalid(http.StatusUnprocessableEntity, "%s is not supported.", what)
}

func hasCode(err error, code schemas.Code) bool {
	e, ok := errors.AsType[*registry.Error](err)
	return ok && e.Code == int(code)
}

func refuseRequest(w http.ResponseWriter, r *http.Request, status int, message string) {
	mediaType, _ := negotiate(r.Header.Get("Accept"))
	w.Header().Set("Content-Type", mediaType)
	e := plainError(status)
	if status != http.StatusNotFound && status != http.StatusMethodNotAllowed {
		e.Message = message
	}
	if status == http.StatusForbidden {
		e.Code = 40301
	}
	writeError(w, e)
}

// negotiate returns the media type that an Accept header prefers, or the default and false if it accepts none.
func negotiate(accept string) (best string, ok bool) {
	best, bestQuality := defaultMediaType, 0.0
	for item := range strings.SplitSeq(strings.ToLower(accept), ",") {
		name, parameters, _ := strings.Cut(item, ";")
		name, quality := strings.TrimSpace(name), 1.0
		for p := range strings.SplitSeq(parameters, ";") {
			if text, is := strings.CutPrefix(strings.TrimSpace(p), "q="); is {
				quality, _ = strconv.ParseFloat(text, 64)
			}
		}
		for _, t := range mediaTypes {
			if quality > bestQuality && (name == t || name == "application/*" || strings.HasPrefix(name, "*")) {
				best, bestQuality = t, quality
			}
		}
	}
	return best, bestQuality > 0 || accept == ""
}
