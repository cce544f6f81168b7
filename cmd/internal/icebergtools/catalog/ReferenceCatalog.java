import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/** Serves Apache Iceberg's reference REST catalog. Arguments: HOST:PORT, then catalog properties as NAME=VALUE. */
public final class ReferenceCatalog {
    private ReferenceCatalog() {}

    public static void main(String[] args) throws Exception {
        Map<String, String> properties = new HashMap<>();
        for (int i = 1; i < args.length; i++) {
            String[] property = args[i].split("=", 2);
            properties.put(property[0], property[1]);
        }
        JdbcCatalog catalog = new JdbcCatalog();
        catalog.initialize("reference", properties);

        ServletContextHandler context = new ServletContextHandler();
        context.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
        String[] address = args[0].split(":");
        Server server = new Server(new InetSocketAddress(address[0], Integer.parseInt(address[1])));
        server.setHandler(context);
        server.start();
        server.join();
    }
}
