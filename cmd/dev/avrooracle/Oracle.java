import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads a pair of schemas from each line, and writes a line with Apache Avro's verdict. See verdict.go for the formats. */
public final class Oracle {
    private Oracle() {}

    public static void main(String[] args) throws IOException {
        ObjectMapper json = new ObjectMapper();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Writer out = new BufferedWriter(new OutputStreamWriter(System.out, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode pair = json.readTree(line);
            ObjectNode verdict = json.createObjectNode();
            Schema older = parse(pair, "Old", verdict);
            Schema newer = parse(pair, "New", verdict);
            if (older != null && newer != null) {
                verdict.put("Backward", compare(newer, older));
                verdict.put("Forward", compare(older, newer));
            }
            out.write(json.writeValueAsString(verdict));
            out.write('\n');
        }
        out.flush();
    }

    // Only the deprecated form of toString leaves referenced types as names.
    @SuppressWarnings("deprecation")
    private static Schema parse(JsonNode pair, String side, ObjectNode verdict) {
        boolean stored = pair.get("Stored").asBoolean();
        Schema.Parser parser = new Schema.Parser(stored ? NameValidator.NO_VALIDATION : NameValidator.UTF_VALIDATOR);
        parser.setValidateDefaults(!stored);
        try {
            for (JsonNode text : pair.get(side).get("Imports")) {
                parser.parse(text.asText());
            }
            List<Schema> referenced = new ArrayList<>(parser.getTypes().values());
            Schema schema = parser.parse(pair.get(side).get("Text").asText());
            verdict.putObject(side).put("Canonical", schema.toString(referenced, false));
            return schema;
        } catch (RuntimeException e) {
            verdict.putObject(side).put("Refusal", e.toString());
            return null;
        }
    }

    private static String compare(Schema reader, Schema writer) {
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities().stream()
                .map(found -> found.getType().name()).distinct().sorted().collect(Collectors.joining(" "));
        } catch (AvroRuntimeException e) {
            return e.getMessage().contains("matches multiple fields") ? "AMBIGUOUS_FIELD_ALIAS" : e.toString();
        }
    }
}
