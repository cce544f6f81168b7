package tabledata

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"millrace/internal/table/iceberg"
)

const debeziumTimes = "io.debezium.time."

// PostgreSQL's infinities become the values that DuckDB reads as infinity and -infinity. They sort correctly in any engine.
const (
	infiniteDate      = math.MaxInt32
	infiniteTimestamp = math.MaxInt64
)

// Debezium passes on what PostgreSQL's JDBC driver has for the infinities, whatever the unit of the column.
const (
	jdbcInfinity, jdbcMinusInfinity = 9223372036825200000, -9223372036832400000
	// As days they overflow to the dates -5877611-06-21 and -5877611-06-22. In a snapshot, the first has no sign.
	jdbcInfiniteDate, jdbcMinusInfiniteDate, snapshotInfiniteDate = -2147472692, -2147472691, 2146033979
)

// clockText is the type of a time of day or a duration, such as 838:59:59.5. Spark cannot read a table that has a column
// of type time, which would also hold neither 24:00:00 nor MySQL's range, and Iceberg has no intervals.
var clockText = SourceType{Kind: iceberg.String}

func integerTimeColumn(name string) (SourceType, conversion) {
	local := SourceType{Kind: iceberg.Timestamp}
	switch name {
	case debeziumTimes + "Date", ConnectTypes + "Date":
		return SourceType{Kind: iceberg.Date}, convertDate
	case debeziumTimes + "Timestamp":
		return local, timestampIn(time.Millisecond)
	case debeziumTimes + "MicroTimestamp":
		return local, timestampIn(time.Microsecond)
	case debeziumTimes + "NanoTimestamp":
		return local, timestampIn(time.Nanosecond)
	case ConnectTypes + "Timestamp":
		return SourceType{Kind: iceberg.TimestampTZ}, timestampIn(time.Millisecond)
	case debeziumTimes + "Time", ConnectTypes + "Time":
		return clockText, clockIn(time.Millisecond)
	case debeziumTimes + "MicroTime", debeziumTimes + "MicroDuration":
		return clockText, clockIn(time.Microsecond)
	case debeziumTimes + "NanoTime", debeziumTimes + "NanoDuration":
		return clockText, clockIn(time.Nanosecond)
	}
	return SourceType{}, nil
}

func textTimeColumn(name string) (SourceType, conversion) {
	switch name {
	case debeziumTimes + "ZonedTimestamp":
		return SourceType{Kind: iceberg.TimestampTZ}, parseTimestamp
	case debeziumTimes + "IsoTimestamp":
		return SourceType{Kind: iceberg.Timestamp}, parseTimestamp
	case debeziumTimes + "IsoDate":
		return SourceType{Kind: iceberg.Date}, parseDate
	case debeziumTimes + "IsoTime":
		return clockText, func(v *Value, _ *Arena) { v.Bytes = bytes.TrimSuffix(v.Bytes, []byte("Z")) }
	}
	return SourceType{}, nil
}

func convertDate(v *Value, a *Arena) {
	switch {
	case v.Int == jdbcInfiniteDate || v.Int == snapshotInfiniteDate:
		v.Int = infiniteDate
	case v.Int == jdbcMinusInfiniteDate:
		v.Int = -infiniteDate
	case v.Int > infiniteDate || v.Int < -infiniteDate:
		a.Reject(v, fmt.Errorf("%d days are out of range for a date", v.Int))
	}
}

func timestampIn(unit time.Duration) conversion {
	return func(v *Value, a *Arena) {
		switch n := v.Int; {
		case n == jdbcInfinity || n == math.MaxInt64:
			v.Int = infiniteTimestamp
		case n == jdbcMinusInfinity || n == math.MinInt64:
			v.Int = -infiniteTimestamp
		case unit == time.Nanosecond:
			a.Inexact = a.Inexact || n%1000 != 0
			v.Int = time.Unix(0, n).UnixMicro()
		case unit == time.Microsecond:
		case n > math.MaxInt64/1000 || n < math.MinInt64/1000:
			a.Reject(v, fmt.Errorf("%d milliseconds are out of range for a timestamp", n))
		default:
			v.Int = n * 1000
		}
	}
}

// clockIn writes the fraction without trailing zeros, as PostgreSQL and DuckDB do.
func clockIn(unit time.Duration) conversion {
	perSecond := uint64(time.Second / unit)
	return func(v *Value, a *Arena) {
		var buffer [48]byte
		text, n := buffer[:0], uint64(v.Int)
		if v.Int < 0 {
			text, n = append(text, '-'), -n
		}
		seconds := n / perSecond
		text = append(appendTwoDigits(text, seconds/3600), ':')
		text = append(appendTwoDigits(text, seconds/60%60), ':')
		text = appendTwoDigits(text, seconds%60)
		if fraction := n % perSecond; fraction > 0 {
			// The sum keeps the fraction's leading zeros, after a 1 that the point replaces.
			point := len(text)
			text = bytes.TrimRight(strconv.AppendUint(text, perSecond+fraction, 10), "0")
			text[point] = '.'
		}
		*v = a.Copy(text)
	}
}

func appendTwoDigits(text []byte, n uint64) []byte {
	if n < 10 {
		text = append(text, '0')
	}
	return strconv.AppendUint(text, n, 10)
}

func parseTimestamp(v *Value, a *Arena) {
	switch string(v.Bytes) {
	case "infinity":
		*v = IntValue(infiniteTimestamp)
		return
	case "-infinity":
		*v = IntValue(-infiniteTimestamp)
		return
	}
	t, ok := parseISO(time.RFC3339, string(v.Bytes))
	if !ok || t.Before(time.UnixMicro(-infiniteTimestamp)) || t.After(time.UnixMicro(infiniteTimestamp)) {
		a.Reject(v, fmt.Errorf("%.40q is not a timestamp that a column can hold", v.Bytes))
		return
	}
	a.Inexact = a.Inexact || t.Nanosecond()%1000 != 0
	*v = IntValue(t.UnixMicro())
}

func parseDate(v *Value, a *Arena) {
	const secondsPerDay = 86400
	t, ok := parseISO(time.DateOnly, strings.TrimSuffix(string(v.Bytes), "Z"))
	if !ok {
		a.Reject(v, fmt.Errorf("%.40q is not a date", v.Bytes))
		return
	}
	*v = IntValue(t.Unix() / secondsPerDay)
	convertDate(v, a)
}

// parseISO also reads the years before 0 and after 9999, which ISO 8601 writes with a sign.
func parseISO(layout, text string) (_ time.Time, ok bool) {
	if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
		return t, true
	}
	if text == "" {
		return time.Time{}, false
	}
	digits, rest, _ := strings.Cut(text[1:], "-")
	year, err := strconv.ParseInt(text[:1]+digits, 10, 32)
	if err != nil {
		return time.Time{}, false
	}
	// The calendar repeats every 400 years.
	similar := 2000 + year%400
	t, err := time.ParseInLocation(layout, fmt.Sprint(similar, "-", rest), time.UTC)
	return t.AddDate(int(year-similar), 0, 0), err == nil
}
