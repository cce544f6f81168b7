import org.apache.spark.sql.*;
import org.apache.spark.sql.streaming.*;

/**
 * Copies what is committed of a topic into another one, with Spark's structured streaming: Copy BROKERS FROM TO CHECKPOINTS. The parts
 * are small, so that they begin at records of all kinds. It ends when everything is copied.
 */
public final class Copy {
    private Copy() {}

    public static void main(String[] args) throws Exception {
        SparkSession spark = SparkSession.builder().master("local[2]").config("spark.ui.enabled", false)
            .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1").getOrCreate();
        spark.sparkContext().setLogLevel("ERROR");
        spark.readStream().format("kafka").option("kafka.bootstrap.servers", args[0]).option("subscribe", args[1])
            .option("startingOffsets", "earliest").option("kafka.isolation.level", "read_committed").option("maxOffsetsPerTrigger", 80).load()
            .select("key", "value", "partition")
            .writeStream().format("kafka").option("kafka.bootstrap.servers", args[0]).option("topic", args[2])
            .option("checkpointLocation", args[3]).trigger(Trigger.AvailableNow()).start().awaitTermination();
        spark.stop();
    }
}
