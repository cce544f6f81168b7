import java.io.FileInputStream;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes a record with the properties of a file, and prints ok, or what a user is told: Login FILE TOPIC. */
public class Login {
    public static void main(String[] args) throws Exception {
        Properties p = new Properties();
        try (FileInputStream in = new FileInputStream(args[0])) {
            p.load(in);
        }
        p.put("max.block.ms", "120000");
        p.put("delivery.timeout.ms", "120000");
        p.put("request.timeout.ms", "20000");
        for (String allowed : new String[] {"urls", "files"}) { // Java fetches tokens from places that are allowed only
            String from = p.getProperty("sasl.oauthbearer.token.endpoint.url", "");
            System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed." + allowed, allowed.equals("urls") ? from : from.replace("file://", ""));
        }
        String said = "ok";
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(args[1], "java")).get();
        } catch (Throwable e) {
            StringBuilder all = new StringBuilder();
            for (Throwable t = e; t != null; t = t.getCause()) {
                all.append(t.getClass().getSimpleName()).append(": ").append(t.getMessage()).append("; ");
            }
            said = all.toString();
        }
        System.out.println(said.replace('\n', ' '));
        System.exit(0);
    }
}
