package azurestore

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

func TestAzureInvalidURLs(t *testing.T) {
	azureEnvironment(t, "AZURE_STORAGE_KEY="+dummyAzureKey)
	const valid = "az://logs?account=shop&"
	for _, c := range [][2]string{
		{"az://logs", "ACCOUNT has"},
		{"az://a--b?account=shop", "CONTAINER has"},
		{"az://shop:hunter2@logs?account=shop", "without credentials"},
		{"az://logs/a./b?account=shop", "ends with a dot"},
		{"az://logs/a%00?account=shop", "control characters"},
		{valid + dummySAS, "does not belong"},
		{valid + "key=hunter2", "unknown parameter"},
		{valid + "account=other", "exactly one value"},
		{valid + "access-tier=Archive", "Hot or Cool or Cold"},
		{valid + "endpoint=https://store.example?sig=hunter2", "endpoint must"},
		{valid + "endpoint=https://shop.dfs.core.example", "Blob service"},
		{valid + "key-file=hunter2", "key-file: "},
		{valid + "sas-file=.", "regular file"},
		{valid + "key-file=a&sas-file=b", "not both"},
	} {
		_, err := objectstore.Open(c[0], storetest.StoppedClock{})
		if got := fmt.Sprint(err); !strings.Contains(got, c[1]) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q and no secret", c[0], got, c[1])
		}
	}
}

func TestAzureErrors(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		kind   error
		want   string
	}{
		{404, "ContainerNotFound", host.ErrBucketRefused, "the container logs does not exist"},
		{404, "", host.ErrBucketRefused, "HTTP 404"},
		{403, "AuthenticationFailed", host.ErrBucketRefused, "has expired"},
		{403, "AuthorizationPermissionMismatch", host.ErrBucketRefused, "permission to delete"},
		{409, "BlobImmutableDueToPolicy", host.ErrBucketRefused, "retention policy"},
		{409, "SnapshotsPresent", host.ErrBucketRefused, "snapshots"},
		{412, "LeaseIdMissing", host.ErrBucketRefused, "lease"},
		{412, "ConditionNotMet", host.ErrExist, ""},
		{409, "BlobArchived", host.ErrArchived, "BlobArchived"},
		{400, "Md5Mismatch", nil, "Md5Mismatch"},
		{500, "InternalError", nil, "sig=[redacted]"},
		{307, "", nil, "HTTP 307"},
	} {
		var requests atomic.Int32
		err := serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			w.Header().Set("Location", "/elsewhere")
			failAzure(w, c.status, c.code, r.RequestURI+" "+r.FormValue("sig"))
		}, "").Delete("x", deadline)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") || requests.Load() != 1 {
			t.Errorf("%d %s: got %q after %d requests, want %q and no secret after one", c.status, c.code, got, requests.Load(), c.want)
		}
		for _, kind := range []error{host.ErrBucketRefused, host.ErrExist, host.ErrArchived} {
			if errors.Is(err, kind) != errors.Is(c.kind, kind) {
				t.Errorf("%d %s: got %v, want the kind %v", c.status, c.code, err, c.kind)
			}
		}
	}
}

func TestAzureThrottling(t *testing.T) {
	for status, code := range map[int]string{503: "ServerBusy", 500: "OperationTimedOut"} {
		for i, err := range storetest.EachRequest(serveAzure(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "2")
			failAzure(w, status, code, "")
		}, "")) {
			if e, ok := errors.AsType[*host.ThrottledError](err); !ok || e.RetryAfter != 2*time.Second {
				t.Errorf("%s, request %d: got %#v, want throttling for 2 s", code, i, err)
			}
		}
	}
}

func TestAzureListingsVisitEachBlobOnce(t *testing.T) {
	for _, kind := range []string{"flat", "hierarchical"} {
		m := newMemoryAzure()
		m.hierarchical = kind == "hierarchical"
		var requests atomic.Int32
		b := serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			m.ServeHTTP(w, r)
		}, "")
		var want []host.Object
		for i := range 12 {
			for _, rest := range []string{"/x", "-a", ".b/c d", "&"} {
				want = append(want, host.Object{Name: fmt.Sprint(i, rest)})
				must(t, b.Put(fmt.Sprint(i, rest), nil, false, deadline))
			}
		}
		const deep = "5/leaves/more/than/a/page/of/empty/directories"
		must(t, b.Put(deep, nil, false, deadline))
		must(t, b.Delete(deep, deadline))
		bucketio.SortByName(want)
		requests.Store(0)
		storetest.Contract{Bucket: b}.WantListing(t, "", "", want)
		if got := int(requests.Load()); got > 60 {
			t.Errorf("%s: got %d requests for %d blobs, want at most 60", kind, got, len(want))
		}
	}
}

func TestAzureInvalidListingsAreNotEmpty(t *testing.T) {
	for _, body := range []string{
		"", "<html>Welcome</html>", "<EnumerationResults><Blobs>",
		"<EnumerationResults><Blobs><Blob/></Blobs></EnumerationResults>",
		"<EnumerationResults><Blobs/><NextMarker>same</NextMarker></EnumerationResults>",
		"<EnumerationResults><Blobs/></EnumerationResults>" + strings.Repeat(" ", maxAzureDocument),
	} {
		b := serveAzure(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }, "")
		if page, err := b.List("", "", deadline); err == nil {
			t.Errorf("%.80q: got %v, want an error", body, page)
		}
	}
}

func TestAzureTiers(t *testing.T) {
	for premium, want := range map[bool]string{false: "Hot,Hot,Cold,", true: "Hot,,,Cold,"} {
		var tiers atomic.Value
		tiers.Store("")
		b := serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
			tier := r.Header.Get("X-Ms-Access-Tier")
			tiers.Store(fmt.Sprint(tiers.Load(), tier, ","))
			if got := r.Header.Get("X-Ms-Encryption-Scope"); got != "records" {
				t.Errorf("got the encryption scope %q, want records", got)
			}
			if premium && tier != "" {
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprint(w, "<Error><Code>InvalidHeaderValue</Code><HeaderName>x-ms-access-tier</HeaderName></Error>")
				return
			}
			w.WriteHeader(http.StatusCreated)
		}, "access-tier=Cold&encryption-scope=records")
		must(t, b.PutTemporary("a", digits, deadline))
		must(t, b.PutTemporary("b", digits, deadline))
		err := b.Put("c", digits, false, deadline)
		if tiers.Load() != want || errors.Is(err, host.ErrBucketRefused) != premium {
			t.Errorf("premium %t: got the tiers %q and %v, want %q and a refusal only if premium", premium, tiers.Load(), err, want)
		}
	}
}

func TestAzureVerifiesOnlyWithEvidence(t *testing.T) {
	silent := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }
	truncating := func(w http.ResponseWriter, r *http.Request) {
		_, _ = r.Body.Read(make([]byte, 1))
		newMemoryAzure().ServeHTTP(w, r)
	}
	for i, b := range []*azureBucket{
		serveAzure(t, newMemoryAzure().ServeHTTP, "read-back=auto"), serveAzure(t, newMemoryAzure().ServeHTTP, ""),
		serveAzure(t, silent, "read-back=auto"), serveAzure(t, truncating, "read-back=auto"),
	} {
		if got, err := b.PutVerified("x", digits, deadline); err != nil || got != (i == 0) {
			t.Errorf("store %d: got %t, %v, want %t", i, got, err, i == 0)
		}
	}
}

func TestAzureNoticesKeptBlobs(t *testing.T) {
	for header, want := range map[[2]string]bool{
		{"X-Ms-Version-Id", "1"}: true, {"X-Ms-Delete-Type-Permanent", "false"}: true, {"X-Ms-Delete-Type-Permanent", "true"}: false,
	} {
		m := newMemoryAzure()
		b := serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(header[0], header[1])
			m.ServeHTTP(w, r)
		}, "")
		must(t, b.PutTemporary("x", digits, deadline))
		must(t, b.Delete("x", deadline))
		if got := b.KeepsVersions(); got != want {
			t.Errorf("%v: got %t, want %t", header, got, want)
		}
	}
}

func TestAzureStalledRequestEnds(t *testing.T) {
	b := serveAzure(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "")
	if err := b.Delete("x", host.Instant(time.Millisecond)); !strings.Contains(fmt.Sprint(err), "no progress") {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestAzureAPIVersion(t *testing.T) {
	old := func(w http.ResponseWriter, r *http.Request) {
		if !slices.Equal(r.Header.Values("X-Ms-Version"), []string{"2021-12-02"}) {
			failAzure(w, http.StatusBadRequest, "InvalidHeaderValue", "The API version is not supported")
			return
		}
		w.WriteHeader(http.StatusAccepted)
	}
	must(t, serveAzure(t, old, "api-version=2021-12-02").Delete("x", deadline))
	if err := serveAzure(t, old, "").Delete("x", deadline); !strings.Contains(fmt.Sprint(err), "api-version=") {
		t.Errorf("got %v, want advice to set api-version", err)
	}
}

func TestAzureAPIVersionIsFixed(t *testing.T) {
	var log storetest.RequestLog
	must(t, errors.Join(storetest.EachRequest(serveAzure(t, log.Before(newMemoryAzure()), ""))...))
	const version = "X-Ms-Version=2023-11-03"
	log.Want(t,
		"PUT sig sp sv X-Ms-Blob-Type "+version,
		"GET sig sp sv X-Ms-Range "+version,
		"GET comp maxresults prefix restype sig sp sv "+version,
		"DELETE sig sp sv "+version)
}
