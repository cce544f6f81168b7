package protobuf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/schema"
)

// conformanceVariable names a directory with Protobuf's conformance runner in bin, and its messages in include.
const conformanceVariable = "PROTOBUF_CONFORMANCE"

// TestConformance runs the tests with JSON input of Protobuf's public suite. The runner starts this program as its
// testee.
func TestConformance(t *testing.T) {
	dir := os.Getenv(conformanceVariable)
	if dir == "" {
		t.Skip(conformanceVariable + " is not set")
	}
	if os.Getenv(conformanceVariable+"_TESTEE") != "" {
		serveConformance(t, dir)
		return
	}
	runners, _ := filepath.Glob(filepath.Join(dir, "bin", "*"+runtime.GOOS+"*"))
	if len(runners) == 0 {
		t.Fatalf("got no runner for %s in %s, want one", runtime.GOOS, dir)
	}
	runner := exec.Command(runners[0], "--enforce_recommended", "--maximum_edition", "2023",
		"--output_dir", t.TempDir(), os.Args[0], "-test.run=^TestConformance$")
	runner.Env = append(os.Environ(), conformanceVariable+"_TESTEE=1")
	output, err := runner.CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Errorf("got %v, want the suite to pass", err)
	}
}

// unsupported matches what the messages of the suite declare, but a registry does not support.
var unsupported = regexp.MustCompile(`option message_set_wire_format = true;`)

func serveConformance(t *testing.T, dir string) {
	byPackage := map[string]*parsed{}
	for _, name := range []string{"proto2", "proto3", "proto2_editions", "proto3_editions", "edition2023"} {
		text, err := os.ReadFile(filepath.Join(dir, "include", "google", "protobuf", "test_messages_"+name+".proto"))
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, unsupported.ReplaceAllString(string(text), "")).(*parsed)
		byPackage[string(s.file.Package())] = s
	}
	for {
		var size uint32
		if binary.Read(os.Stdin, binary.LittleEndian, &size) != nil {
			os.Exit(0) // before the test's verdict reaches the runner
		}
		request := make([]byte, size)
		if _, err := io.ReadFull(os.Stdin, request); err != nil {
			t.Fatal(err)
		}
		response := conformanceResponse(byPackage, request)
		os.Stdout.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(response))), response...))
	}
}

// conformanceResponse handles a request of conformance.proto.
func conformanceResponse(byPackage map[string]*parsed, request []byte) []byte {
	const (
		inJSON, inFormat, inType, inCategory            = 2, 3, 4, 5
		parseError, outBinary, outJSON, skipped, failed = 1, 3, 4, 5, 6
		jsonFormat, strictJSON                          = 2, 2
	)
	fields := map[protowire.Number][]byte{}
	for len(request) > 0 {
		number, wireType, n := protowire.ConsumeTag(request)
		length := protowire.ConsumeFieldValue(number, wireType, request[n:])
		fields[number] = request[n : n+length]
		if wireType == protowire.BytesType {
			fields[number], _ = protowire.ConsumeBytes(request[n:])
		}
		request = request[n+length:]
	}
	name := protoreflect.FullName(fields[inType])
	s := byPackage[string(name.Parent())]
	if name == "conformance.FailureSet" {
		return field(outBinary, nil)
	}
	if s == nil || fields[inJSON] == nil || !bytes.Equal(fields[inCategory], []byte{strictJSON}) {
		return field(skipped, []byte("only JSON without unknown fields is encoded"))
	}
	payload, err := s.Encode(fields[inJSON], schema.Options{Message: string(name)})
	if err != nil {
		return field(parseError, []byte(err.Error()))
	}
	r, _ := s.messageOf(payload)
	if !bytes.Equal(fields[inFormat], []byte{jsonFormat}) {
		return field(outBinary, r.data)
	}
	// The suite wants JSON without default values, so the library prints it.
	m := dynamicpb.NewMessage(r.message)
	err = proto.UnmarshalOptions{Resolver: s.types}.Unmarshal(r.data, m)
	text, printErr := protojson.MarshalOptions{Resolver: s.types}.Marshal(m)
	if err := errors.Join(err, printErr); err != nil {
		return field(failed, []byte(err.Error()))
	}
	return field(outJSON, text)
}
