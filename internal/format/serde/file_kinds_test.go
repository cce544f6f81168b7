package serde

import "testing"

func TestKindsOfFiles(t *testing.T) {
	for head, want := range map[string]string{
		"\x1f\x8b\x08\x00": "compressed with gzip", "\x28\xb5\x2f\xfd": "compressed with zstd",
		"PK\x03\x04": "a zip archive", "Obj\x01\x04": "an Avro container", "PAR1\x15\x04": "in the Parquet format",
		"BZh91AY&SY":           "compressed with bzip2",
		"{\r\n  \"a\": 1\r\n}": "indented JSON", "\n[ {\n // a\n} ]": "indented JSON",
		"[{\"a\":1},\n{\"a\":2}]": "indented JSON", "{\"a\":1,\n\"b\":\"the head ends": "indented JSON",
		"PAR1,bolt\n": "", "PAR1\nPAR2\n": "", "PK\n": "", "Object\n": "", "[1,2]\n": "", "{}\n{}\n": "",
		"[INFO] up\n[INFO] down\n": "", "{\"a\":1\n{\"a\":2}\n": "", "": "",
	} {
		kind, _ := BinaryKindOf([]byte(head))
		if IsIndentedJSON([]byte(head)) {
			kind = IndentedJSON
		}
		if kind.Name != want {
			t.Errorf("%q: got %q, want %q", head, kind.Name, want)
		}
	}
}
