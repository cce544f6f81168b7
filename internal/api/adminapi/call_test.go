package adminapi

import (
	"bytes"
	"strings"
	"testing"
)

func TestInvokeNeverReturnsAnEmptySuccess(t *testing.T) {
	for response, want := range map[string]string{
		``:                         "does not know this request", // Kafka
		`{}`:                       "does not know this request", // a release without backups
		`{"call":`:                 "decode",
		`{"call":"backup.create"}`: "is empty",
		`{"call":"backup.create","response":null}`:                 "is empty",
		`{"call":"backup.create","response":[]}`:                   "decode",
		`{"call":"backup.create","errorCode":-1,"error":"failed"}`: "failed",
	} {
		send := func([]byte) ([]byte, error) { return []byte(response), nil }
		_, err := CallBackupCreate.Invoke(send, &BackupRequest{Job: Job{"t"}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("response %s: got error %v, want %q", response, err, want)
		}
	}
}

func TestMalformedPayloadRunsNothing(t *testing.T) {
	for _, payload := range []string{
		`{"call":"backup.create"`, `{"call":1}`, `null`, `[]`, `{"history":true} {}`, `{"request":{}}`,
		`{"backups":{"token":"t"}}`, `{"backup":{"token":"t","unknown":true}}`,
		`{"call":"backup.create","request":{},"unknown":true}`,
		`{"backup":{"token":"t","dryRun":true}}`, `{"remote":{"token":"t"}}`, `{"mirror":{"operation":"pause"}}`,
	} {
		response, err := Serve([]byte(payload), func(name string, _ []byte) ([]byte, error) {
			t.Errorf("%s: ran %s, want no call", payload, name)
			return []byte("{}"), nil
		})
		if err == nil && !bytes.Contains(response, []byte(`"errorCode"`)) {
			t.Errorf("%s: got %s, want an error", payload, response)
		}
	}
}
