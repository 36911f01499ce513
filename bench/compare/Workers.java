// Four share consumers work off the backlog of one partition, in a new group. Prints one line of JSON when the sample begins, and one
// when it ends. The last line has the time from another new group's subscription to its first record.
//
//   java Workers.java HOST:PORT TOPIC RECORDS LOAD START_SECONDS SECONDS
//
// LOAD is `fill`, which only produces the records, or `defaults`, `reject` or `single`. The sample leaves out the start, and ends
// before the backlog does. The program fails if an acknowledgement fails, or if a record comes twice.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Workers {
    static final int WORKERS = 4;
    static final int RECORD_BYTES = 100;
    static final Map<String, Map<String, Object>> LOADS = Map.of(
        "defaults", Map.of(),
        "reject", Map.of("share.acknowledgement.mode", "explicit"),
        "single", Map.of("share.acquire.mode", "record_limit", "max.poll.records", 1));

    static final AtomicInteger received = new AtomicInteger();
    static Map<String, Object> common;
    static String topic;
    static volatile boolean isOver;

    public static void main(String[] arguments) throws Exception {
        common = Map.of("bootstrap.servers", arguments[0]);
        topic = arguments[1];
        int records = Integer.parseInt(arguments[2]);
        String load = arguments[3];
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        if (load.equals("fill")) {
            fill(records);
            return;
        }
        String group = newGroup();
        var workers = new Thread[WORKERS];
        for (int index = 0; index < WORKERS; index++) {
            workers[index] = new Thread(() -> work(group, load));
            workers[index].start();
        }
        while (received.get() == 0) Thread.sleep(1);
        report(records / 4, Integer.parseInt(arguments[4]));
        report(records / 20 * 19, Integer.parseInt(arguments[5]));
        isOver = true;
        for (Thread worker : workers) worker.join();
        System.out.printf("{\"firstRecordMs\": %d}%n", firstRecordMs());
    }

    /** Waits for this many records, or this long. */
    static void report(int records, int seconds) throws Exception {
        long end = System.nanoTime() + seconds * 1_000_000_000L;
        while (received.get() < records && System.nanoTime() < end) Thread.sleep(5);
        System.out.printf("{\"received\": %d}%n", received.get());
    }

    static void fill(int records) {
        try (var producer = new KafkaProducer<>(common, new ByteArraySerializer(), new ByteArraySerializer())) {
            byte[] value = new byte[RECORD_BYTES];
            for (int number = 0; number < records; number++) {
                producer.send(new ProducerRecord<>(topic, value), (metadata, error) -> {
                    if (error != null) fail(error);
                });
            }
        }
    }

    static String newGroup() throws Exception {
        String group = UUID.randomUUID().toString();
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        try (var admin = Admin.create(common)) {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest))).all().get();
        }
        return group;
    }

    static KafkaShareConsumer<byte[], byte[]> consumer(String group, String load) {
        var configs = new HashMap<>(common);
        configs.putAll(LOADS.get(load));
        configs.put("group.id", group);
        return new KafkaShareConsumer<>(configs, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    static void work(String group, String load) {
        boolean isExplicit = load.equals("reject");
        try (var consumer = consumer(group, load)) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                if (error != null && !isOver) fail(error);
            });
            consumer.subscribe(List.of(topic));
            while (!isOver) {
                var records = consumer.poll(Duration.ofMillis(100));
                for (var record : records) {
                    if (record.deliveryCount().get() > 1 && !isOver) throw new IllegalStateException("record " + record.offset() + " came twice");
                    if (isExplicit) consumer.acknowledge(record, record.offset() % 10 == 0 ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
                }
                received.addAndGet(records.count());
            }
        }
    }

    static long firstRecordMs() throws Exception {
        try (var consumer = consumer(newGroup(), "defaults")) {
            long start = System.nanoTime();
            consumer.subscribe(List.of(topic));
            while (consumer.poll(Duration.ofMillis(100)).isEmpty());
            return (System.nanoTime() - start) / 1_000_000;
        }
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
