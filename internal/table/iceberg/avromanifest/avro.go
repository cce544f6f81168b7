package avromanifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/klauspost/compress/flate"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// The limits of a manifest or manifest list that is read. Writers use blocks of about 64 KiB, and files of about 8 MiB.
const (
	maxBlockBytes   = 32 << 20
	maxDecodedBytes = 256 << 20
)

// syncMarker is constant so that output is deterministic. Iceberg reads manifests from the start, and never searches
// for the marker.
const syncMarker = "\x9b\x1f\xe4\x52\x07\xc8\x6d\xa3\x31\xfa\x8e\x45\xd0\x7c\x29\xb6"

// statelessDeflate avoids the library's allocation of a compressor for each block. Some codec must be named, because
// pyiceberg assumes gzip otherwise.
type statelessDeflate struct{ ocf.Codec }

func (statelessDeflate) Compress(src []byte) ([]byte, error) {
	var out bytes.Buffer
	err := flate.StatelessDeflate(&out, src, true, nil)
	return out.Bytes(), err
}

// writeAvro returns an Avro container file of n records.
func writeAvro(schemaText string, header map[string][]byte, n int, record func(i int) any) ([]byte, error) {
	schema, err := avro.Parse(schemaText)
	if err != nil {
		return nil, err
	}
	options := []ocf.WriterOpt{
		ocf.WithCodec(statelessDeflate{ocf.DeflateCodec(flate.BestSpeed)}),
		ocf.WithSyncMarker([16]byte([]byte(syncMarker))),
	}
	// The library writes the keys of one option in map order.
	for _, key := range slices.Sorted(maps.Keys(header)) {
		options = append(options, ocf.WithMetadata(map[string][]byte{key: header[key]}))
	}
	var out bytes.Buffer
	w, err := ocf.NewWriter(&out, schema, options...)
	if err != nil {
		return nil, err
	}
	for i := 0; i < n && err == nil; i++ {
		err = w.Encode(record(i))
	}
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// readAvro calls visit for each record of an Avro container file. It skips the fields that T lacks.
func readAvro[T interface{ memory() int }](data []byte, visit func(*T) error) error {
	r, err := ocf.NewReader(bytes.NewReader(data), ocf.WithDecodeOpts(avro.SkipUnknown()),
		ocf.WithMaxBlockBytes(int64(len(data))), ocf.WithMaxDecompressedBlockBytes(maxBlockBytes))
	if err != nil {
		return err
	}
	defer r.Close()
	for total := 0; total <= maxDecodedBytes; {
		var record T
		if err := r.Decode(&record); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := visit(&record); err != nil {
			return err
		}
		total += record.memory()
	}
	return fmt.Errorf("its entries need more than %d MiB of memory", maxDecodedBytes>>20)
}

func valueOr[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}

func nullIfZero(n int64) *int64 {
	if n == 0 {
		return nil
	}
	return &n
}
