// Writes and describes a broker's contents with Apache Kafka's client, for data-directory.ts.
//
//   java Contents.java fill HOST:PORT ROUND [transactions]    topics of several kinds, and records in them
//   java Contents.java read HOST:PORT                         a line for each thing that is there
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Contents {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static final String GROUP = "readers";
    static final int PARTITIONS = 3;
    static final int RECORDS = 3000;
    static final String SEGMENT_BYTES = "1048576";

    static String bootstrap;

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[1];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            if (arguments[0].equals("fill")) fill(admin, Integer.parseInt(arguments[2]), arguments.length > 3);
            else read(admin);
        }
    }

    static void fill(Admin admin, int round, boolean hasTransactions) throws Exception {
        if (round == 1) create(admin, hasTransactions);
        for (String codec : CODECS) {
            try (var producer = producer(Map.of("compression.type", codec))) {
                for (int i = 0; i < RECORDS; i++) {
                    String value = codec + " " + round + " " + i + " " + "text that repeats ".repeat(i % 40);
                    producer.send(new ProducerRecord<>(codec, i % PARTITIONS, bytes("k" + i), bytes(value)));
                }
            }
        }
        // Keys repeat over more than a segment, so that there is something to compact.
        try (var producer = producer(Map.of())) {
            for (int i = 0; i < RECORDS; i++) {
                byte[] value = i % 97 == 0 ? null : bytes(round + " " + i + " " + "v".repeat(1000));
                producer.send(new ProducerRecord<>("latest", 0, bytes("k" + i % 500), value));
            }
        }
        if (hasTransactions) transactions(round);
        var trimmed = new TopicPartition("gzip", 1);
        admin.deleteRecords(Map.of(trimmed, RecordsToDelete.beforeOffset(100L * round))).all().get();
        commit(round);
    }

    static void create(Admin admin, boolean hasTransactions) throws Exception {
        List<NewTopic> topics = new ArrayList<>();
        for (String codec : CODECS) {
            topics.add(new NewTopic(codec, PARTITIONS, (short) 1)
                .configs(Map.of("segment.bytes", SEGMENT_BYTES, "retention.ms", "-1")));
        }
        topics.add(new NewTopic("latest", 1, (short) 1).configs(Map.of(
            "cleanup.policy", "compact", "segment.bytes", SEGMENT_BYTES, "min.cleanable.dirty.ratio", "0.01")));
        if (hasTransactions) topics.add(new NewTopic("ledger", 2, (short) 1));
        topics.add(new NewTopic("idle", 4, (short) 1));
        topics.add(new NewTopic("doomed", 2, (short) 1));
        admin.createTopics(topics).all().get();
        admin.deleteTopics(List.of("doomed")).all().get();
    }

    static void transactions(int round) {
        try (var producer = producer(Map.of("transactional.id", "bookkeeper"))) {
            producer.initTransactions();
            for (int transaction = 0; transaction < 20; transaction++) {
                producer.beginTransaction();
                for (int i = 0; i < 10; i++) {
                    byte[] value = bytes(round + " " + transaction + " " + i);
                    producer.send(new ProducerRecord<>("ledger", i % 2, bytes("t" + transaction), value));
                }
                producer.flush();
                if (transaction % 3 == 1) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
    }

    /** Commits offsets as a consumer with a manual assignment does. */
    static void commit(int round) {
        try (var consumer = consumer(Map.of("group.id", GROUP))) {
            Map<TopicPartition, OffsetAndMetadata> offsets = new TreeMap<>(Comparator.comparing(TopicPartition::toString));
            for (int partition = 0; partition < PARTITIONS; partition++) {
                offsets.put(new TopicPartition("zstd", partition), new OffsetAndMetadata(50L * round + partition, "round " + round));
            }
            consumer.assign(offsets.keySet());
            consumer.commitSync(offsets);
        }
    }

    static void read(Admin admin) throws Exception {
        var names = new TreeSet<>(admin.listTopics().names().get());
        try (var consumer = consumer(Map.of())) {
            for (String topic : names) {
                for (var info : consumer.partitionsFor(topic).stream().sorted(Comparator.comparing(p -> p.partition())).toList()) {
                    System.out.println(contentsOf(consumer, new TopicPartition(topic, info.partition())));
                }
            }
        }
        for (String topic : names) {
            var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
            var entries = admin.describeConfigs(List.of(resource)).all().get().get(resource).entries();
            entries.stream()
                .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
                .sorted(Comparator.comparing(ConfigEntry::name))
                .forEach(entry -> System.out.println("config " + topic + " " + entry.name() + "=" + entry.value()));
        }
        var committed = new TreeMap<String, OffsetAndMetadata>();
        admin.listConsumerGroupOffsets(GROUP).partitionsToOffsetAndMetadata().get()
            .forEach((partition, offset) -> committed.put(partition.toString(), offset));
        committed.forEach((partition, offset) ->
            System.out.println("committed " + partition + " " + offset.offset() + " '" + offset.metadata() + "'"));
    }

    /** Describes the partition's offsets and a digest of its records. For a compacted topic only the latest value of each key counts. */
    static String contentsOf(KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition) throws Exception {
        var one = List.of(partition);
        consumer.assign(one);
        consumer.seekToBeginning(one);
        long start = consumer.position(partition);
        long end = consumer.endOffsets(one).get(partition);
        boolean isCompacted = partition.topic().equals("latest");
        var latest = new TreeMap<String, String>();
        var digest = MessageDigest.getInstance("SHA-1");
        long count = 0;
        while (consumer.position(partition) < end) {
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                String text = record.offset() + " " + record.timestamp() + " " + hex(record.key()) + " " + hex(record.value());
                if (isCompacted) latest.put(hex(record.key()), record.value() == null ? "" : text);
                else digest.update(bytes(text));
                count++;
            }
        }
        latest.values().stream().filter(text -> !text.isEmpty()).forEach(text -> digest.update(bytes(text)));
        // The broker decides when it compacts, so only the existence of records is compared.
        boolean isInternal = partition.topic().startsWith("__");
        if (isInternal) return "internal " + partition + " " + (end > 0);
        String range = isCompacted ? "to " + end : start + " to " + end + ", " + count + " records";
        return partition + ": " + range + " " + hex(digest.digest()).substring(0, 12);
    }

    static KafkaProducer<byte[], byte[]> producer(Map<String, String> extra) {
        Map<String, Object> all = new TreeMap<>(Map.of("bootstrap.servers", bootstrap, "linger.ms", "5", "acks", "all"));
        all.putAll(extra);
        return new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
    }

    static KafkaConsumer<byte[], byte[]> consumer(Map<String, String> extra) {
        Map<String, Object> all = new TreeMap<>(Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", "false"));
        // The fetch at the end of one partition would hold up the first fetch of the next.
        all.put("fetch.max.wait.ms", 10);
        all.putAll(extra);
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static String hex(byte[] bytes) {
        return bytes == null ? "null" : HexFormat.of().formatHex(bytes);
    }
}
