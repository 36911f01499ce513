// Acknowledges one record at a time with Java's share consumer, and prints each step: Explicit BOOTSTRAP TOPIC GROUP STEPS
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Explicit {
    public static void main(String[] given) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", given[0],
            "group.id", given[2],
            "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", "record_limit",
            "max.poll.records", 1);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(given[1]));
            for (String step : given[3].split(",")) {
                var records = consumer.poll(Duration.ofSeconds(1));
                while (records.isEmpty()) records = consumer.poll(Duration.ofSeconds(1));
                for (var record : records) {
                    consumer.acknowledge(record, AcknowledgeType.valueOf(step));
                    System.out.println(step + " " + record.offset() + " " + record.deliveryCount().get());
                }
                for (var error : consumer.commitSync().values()) if (error.isPresent()) throw error.get();
            }
        }
    }
}
