package adminapi

import "testing"

func TestClientFamilies(t *testing.T) {
	for id, want := range map[string]string{
		"producer-17": "producer-", "kafka-python-producer-3": "kafka-python-producer-", "k8s-app-5": "k8s-app-",
		"app-3f2a9c1e-abcd-4b7e-9f00-0123456789ab": "app-", "job_xkqzt": "job_", "client17": "", "": "", "--": "",
	} {
		got := ClientIdentity{ClientID: id}.Family()
		if got.ClientID != want || !got.Prefix || got.Family() != got {
			t.Errorf("%q: got %+v and then %+v, want the prefix %q both times", id, got, got.Family(), want)
		}
	}
}
