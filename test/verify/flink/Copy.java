// Copies a topic with Flink, in one process, and fails on the way.
//
//   java Copy BOOTSTRAP INPUT OUTPUT NAMING RECORDS FAILURES
//
// NAMING is the sink's strategy for transactional ids: INCREMENTING, or POOLING, which calls ListTransactions.
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class Copy {
    /** The counters span all attempts. */
    static final AtomicLong copied = new AtomicLong();
    static final AtomicLong failures = new AtomicLong();

    public static void main(String[] arguments) throws Exception {
        String bootstrap = arguments[0];
        long records = Long.parseLong(arguments[4]);
        long failuresMax = Long.parseLong(arguments[5]);
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, Configuration.fromMap(Map.of(
            "execution.checkpointing.interval", "300 ms",
            "restart-strategy.type", "fixed-delay",
            "restart-strategy.fixed-delay.attempts", "1000",
            "restart-strategy.fixed-delay.delay", "100 ms"
        )));
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(bootstrap)
            .setTopics(arguments[1])
            .setGroupId("flink")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setBounded(OffsetsInitializer.latest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(bootstrap)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("flink-" + arguments[2])
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[3]))
            .setProperty("transaction.timeout.ms", "600000")
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(arguments[2]).setValueSerializationSchema(new SimpleStringSchema()).build())
            .build();
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers")
            .map(number -> {
                long now = copied.incrementAndGet();
                if (now % 100 == 0) Thread.sleep(2);
                // The job fails between two checkpoints.
                long before = failures.get();
                boolean isTime = before < failuresMax && now > (before + 1) * records / (failuresMax + 1);
                if (isTime && failures.compareAndSet(before, before + 1)) throw new IllegalStateException("on purpose");
                return number;
            })
            .returns(String.class)
            .sinkTo(sink);
        environment.execute();
        System.out.println("copied " + copied + ", failed " + failures);
    }
}
