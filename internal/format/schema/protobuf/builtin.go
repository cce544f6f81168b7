package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/apipb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/sourcecontextpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// wellKnownFile returns a file of google/protobuf, or nil. A reference cannot replace these: the JSON mapping and the
// interpretation of options depend on their exact fields.
func wellKnownFile(path string) protoreflect.FileDescriptor {
	for _, file := range []protoreflect.FileDescriptor{
		anypb.File_google_protobuf_any_proto,
		apipb.File_google_protobuf_api_proto,
		descriptorpb.File_google_protobuf_descriptor_proto,
		durationpb.File_google_protobuf_duration_proto,
		emptypb.File_google_protobuf_empty_proto,
		fieldmaskpb.File_google_protobuf_field_mask_proto,
		sourcecontextpb.File_google_protobuf_source_context_proto,
		structpb.File_google_protobuf_struct_proto,
		timestamppb.File_google_protobuf_timestamp_proto,
		typepb.File_google_protobuf_type_proto,
		wrapperspb.File_google_protobuf_wrappers_proto,
	} {
		if file.Path() == path {
			return file
		}
	}
	return nil
}

// builtinText returns another file that clients import without registering it, or "". A reference of the same name replaces it.
func builtinText(path string) string {
	const proto3 = `syntax = "proto3"; `
	switch path {
	case "confluent/meta.proto":
		return proto3 + `package confluent; import "google/protobuf/descriptor.proto";
			message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
			extend google.protobuf.FileOptions { Meta file_meta = 1088; }
			extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
			extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
			extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
			extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`
	case "confluent/type/decimal.proto", "confluent/types/decimal.proto": // the second is the Python client's name
		return proto3 + `package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`
	case "confluent/type/variant.proto":
		return proto3 + `package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }`
	}
	if name, ok := strings.CutPrefix(path, "google/type/"); ok {
		if body := googleType(name); body != "" {
			return proto3 + "package google.type; " + body
		}
	}
	return ""
}

func googleType(name string) string {
	switch name {
	case "calendar_period.proto":
		return enumText("CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR")
	case "color.proto":
		return `import "google/protobuf/wrappers.proto";
			message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }`
	case "date.proto":
		return `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`
	case "datetime.proto":
		return `import "google/protobuf/duration.proto";
			message DateTime {
				int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
				oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
			}
			message TimeZone { string id = 1; string version = 2; }`
	case "dayofweek.proto":
		return enumText("DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY")
	case "decimal.proto":
		return `message Decimal { string value = 1; }`
	case "expr.proto":
		return `message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }`
	case "fraction.proto":
		return `message Fraction { int64 numerator = 1; int64 denominator = 2; }`
	case "interval.proto":
		return `import "google/protobuf/timestamp.proto";
			message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }`
	case "latlng.proto":
		return `message LatLng { double latitude = 1; double longitude = 2; }`
	case "localized_text.proto":
		return `message LocalizedText { string text = 1; string language_code = 2; }`
	case "money.proto":
		return `message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`
	case "month.proto":
		return enumText("Month", "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER")
	case "phone_number.proto":
		return `message PhoneNumber {
				message ShortCode { string region_code = 1; string number = 2; }
				oneof kind { string e164_number = 1; ShortCode short_code = 2; }
				string extension = 3;
			}`
	case "postal_address.proto":
		return `message PostalAddress {
				int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4; string sorting_code = 5;
				string administrative_area = 6; string locality = 7; string sublocality = 8; repeated string address_lines = 9;
				repeated string recipients = 10; string organization = 11;
			}`
	case "quaternion.proto":
		return `message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }`
	case "timeofday.proto":
		return `message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`
	}
	return ""
}

// enumText declares an enum whose values are numbered from 0.
func enumText(name, values string) string {
	var text strings.Builder
	text.WriteString("enum " + name + " {")
	for i, value := range strings.Fields(values) {
		fmt.Fprintf(&text, " %s = %d;", value, i)
	}
	return text.String() + " }"
}
