import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.main.Main;

/** A Camel route that copies the topic in to the topic out. */
public class CamelCopy {
    public static void main(String[] args) throws Exception {
        var main = new Main();
        main.configure().addRoutesBuilder(new RouteBuilder() {
            @Override
            public void configure() {
                from("kafka:in?groupId=camel&autoOffsetReset=earliest&brokers=" + args[0]).to("kafka:out?brokers=" + args[0]);
            }
        });
        main.run();
    }
}
