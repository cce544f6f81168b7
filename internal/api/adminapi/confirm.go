package adminapi

// CallConfirmMetadata succeeds once the broker's cluster metadata has every change that was acknowledged before the
// call, so that later reads from that broker are not stale. It fails with REQUEST_TIMED_OUT if the broker reaches no
// controller. It discloses nothing, and needs no permission.
const CallConfirmMetadata Call[ConfirmRequest, struct{}] = "metadata.confirm"

// ConfirmRequest is the request of CallConfirmMetadata.
type ConfirmRequest struct {
	// TimeoutMs limits the wait for the controller, which delays the connection's later requests. The broker waits at
	// most five seconds.
	TimeoutMs int32 `json:"timeoutMs"`
}
