// One producer and a group of two consumers, all with their default settings. Prints one line of JSON.
//
//   java Clients.java HOST:PORT TOPIC RECORDS_PER_SECOND RECORD_BYTES WARM_UP_SECONDS SECONDS [key=value …]
//
// The producer is an open loop, and a record's latency counts from when it was due until a consumer has it. Keys spread the records over
// all partitions. The program fails unless the group gets every record exactly once.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Clients {
    static final int CONSUMERS = 2;

    static final AtomicIntegerArray assigned = new AtomicIntegerArray(CONSUMERS);
    static final AtomicInteger received = new AtomicInteger();
    /** The latency of each record, by its number. It is 0 until the record has arrived. */
    static AtomicLongArray latencies;
    /** The settings of all clients. */
    static final Map<String, Object> common = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        common.put("bootstrap.servers", arguments[0]);
        Arrays.stream(arguments).skip(6).map(each -> each.split("=", 2)).forEach(pair -> common.put(pair[0], pair[1]));
        String topic = arguments[1];
        int[] numbers = Arrays.stream(arguments).skip(2).limit(4).mapToInt(Integer::parseInt).toArray();
        int rate = numbers[0];
        int warm = rate * numbers[2];
        latencies = new AtomicLongArray(warm + rate * numbers[3]);
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var consumers = new Thread[CONSUMERS];
        for (int index = 0; index < CONSUMERS; index++) {
            int member = index;
            consumers[index] = new Thread(() -> consume(topic, member));
            consumers[index].start();
        }
        for (int member = 0; member < CONSUMERS; member++) while (assigned.get(member) == 0) Thread.sleep(10);
        produce(topic, rate, numbers[1]);
        for (Thread consumer : consumers) consumer.join();
        long[] sorted = new long[latencies.length() - warm];
        Arrays.setAll(sorted, index -> latencies.get(warm + index));
        Arrays.sort(sorted);
        System.out.printf("{\"p50Ns\": %d, \"p99Ns\": %d}%n", sorted[sorted.length / 2], sorted[sorted.length / 100 * 99]);
    }

    static void produce(String topic, int rate, int recordBytes) {
        try (var producer = new KafkaProducer<>(common, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(topic);
            long start = System.nanoTime();
            for (int number = 0; number < latencies.length(); number++) {
                long due = start + number * 1_000_000_000L / rate;
                while (System.nanoTime() < due) LockSupport.parkNanos(500_000);
                byte[] key = ByteBuffer.allocate(4).putInt(number).array();
                byte[] value = ByteBuffer.allocate(recordBytes).putLong(due).array();
                producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
                    if (error != null) fail(error);
                });
            }
        }
    }

    static void consume(String topic, int member) {
        var configs = new HashMap<>(common);
        configs.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
        try (var consumer = new KafkaConsumer<>(configs, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (received.get() < latencies.length()) {
                var records = consumer.poll(Duration.ofMillis(100));
                long now = System.nanoTime();
                assigned.set(member, consumer.assignment().size());
                for (var record : records) {
                    int number = ByteBuffer.wrap(record.key()).getInt();
                    long latency = now - ByteBuffer.wrap(record.value()).getLong();
                    if (latencies.getAndSet(number, latency) != 0) throw new IllegalStateException("record " + number + " came twice");
                }
                received.addAndGet(records.count());
            }
        }
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
