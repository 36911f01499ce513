// Reads a topic from many offsets, and prints the broker's producer states.
//
//   java Read.java HOST:PORT TOPIC    takes reads on stdin (see reads.ts), and prints their results
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.zip.CRC32;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Read {
    static String address;

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        String topic = arguments[1];
        Map<String, List<long[]>> requested = new TreeMap<>();
        for (String line : new String(System.in.readAllBytes(), StandardCharsets.US_ASCII).split("\n")) {
            String[] words = line.split(" ");
            requested.computeIfAbsent(words[0] + " " + words[1], _each -> new ArrayList<>())
                .add(new long[] {Long.parseLong(words[2]), Long.parseLong(words[3])});
        }
        List<Callable<String>> readers = new ArrayList<>();
        for (var each : requested.entrySet()) {
            String[] words = each.getKey().split(" ");
            readers.add(() -> read(words[0], new TopicPartition(topic, Integer.parseInt(words[1])), each.getValue()));
        }
        ExecutorService threads = Executors.newFixedThreadPool(6);
        for (var results : threads.invokeAll(readers)) System.out.print(results.get());
        threads.shutdown();
        System.out.print(producers(requested.keySet().stream().map(each -> new TopicPartition(topic, Integer.parseInt(each.split(" ")[1]))).distinct().toList()));
    }

    /** Each read returns the requested number of records, or stops at the end of the log. */
    static String read(String isolation, TopicPartition partition, List<long[]> requested) {
        var results = new StringBuilder();
        try (var consumer = consumer(isolation)) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            for (long[] span : requested) {
                consumer.seek(partition, span[0]);
                var checksum = new CRC32();
                long count = 0;
                long last = -1;
                while (count < span[1] && consumer.position(partition) < end) {
                    for (ConsumerRecord<String, byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                        if (count == span[1]) break;
                        count++;
                        last = record.offset();
                        checksum.update((record.offset() + " " + record.key() + " ").getBytes(StandardCharsets.US_ASCII));
                        checksum.update(record.value());
                    }
                }
                results.append(isolation + " " + partition.partition() + " " + span[0] + " " + span[1]
                    + ": " + count + " to " + last + ", " + checksum.getValue() + "\n");
            }
            return results + isolation + " " + partition.partition() + " ends: " + end + "\n";
        }
    }

    static String producers(List<TopicPartition> partitions) throws Exception {
        var lines = new StringBuilder();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
            var described = admin.describeProducers(partitions).all().get();
            for (TopicPartition partition : partitions) {
                for (ProducerState state : described.get(partition).activeProducers()) {
                    lines.append("producer " + partition.partition() + " " + state.producerId() + ": epoch " + state.producerEpoch()
                        + ", sequence " + state.lastSequence() + ", last at " + state.lastTimestamp()
                        + ", coordinator " + state.coordinatorEpoch().orElse(-1)
                        + ", open from " + state.currentTransactionStartOffset().orElse(-1) + "\n");
                }
            }
        }
        return lines.toString();
    }

    static KafkaConsumer<String, byte[]> consumer(String isolation) {
        return new KafkaConsumer<>(
            Map.of("bootstrap.servers", address, "isolation.level", isolation, "enable.auto.commit", false,
                // A read takes several fetches, and does not wait at the end of the log.
                "max.partition.fetch.bytes", 20_000, "fetch.max.wait.ms", 5, "max.poll.records", 1000),
            new StringDeserializer(), new ByteArrayDeserializer());
    }
}
