// Writes transactions into a topic: 50 producers at once, as many transactions committed as aborted. Among them are some that stay
// open while two more segments are filled, some whose records a partition rejects, and some that time out. The last
// one stays open.
//
//   java Write.java HOST:PORT TOPIC TRANSACTIONS SEED VERSION [CONFIG=VALUE …]
//
// VERSION is the transaction version. With 2 every transaction bumps the producer epoch (KIP-890).
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Write {
    static final int PARTITIONS = 6;
    static final int PRODUCERS = 50;
    static final int EXPIRING = 5;
    static final int RECORDS_MAX = 100;
    static final int KEYS = 2000;
    static final int MESSAGE_BYTES_MAX = 100_000;
    static final String LETTERS = "abcdefghijklmnopqrstuvwxyz012345";

    static String address;
    static String topic;
    static int transactions;
    static long seed;
    /** The number of transactions begun so far. */
    static final AtomicInteger begun = new AtomicInteger();
    static final AtomicInteger ended = new AtomicInteger();

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        topic = arguments[1];
        transactions = Integer.parseInt(arguments[2]);
        seed = Long.parseLong(arguments[3]);
        Map<String, String> configs = new HashMap<>(Map.of("segment.bytes", "1048576", "max.message.bytes", "" + MESSAGE_BYTES_MAX));
        for (int i = 5; i < arguments.length; i++) configs.put(arguments[i].split("=")[0], arguments[i].split("=")[1]);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
            short version = Short.parseShort(arguments[4]);
            var update = new FeatureUpdate(version, version == 1 ? FeatureUpdate.UpgradeType.SAFE_DOWNGRADE : FeatureUpdate.UpgradeType.UPGRADE);
            admin.updateFeatures(Map.of("transaction.version", update), new UpdateFeaturesOptions()).all().get();
            if (!admin.listTopics().names().get().contains(topic)) {
                admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1).configs(configs))).all().get();
            }
            List<Callable<Void>> work = new ArrayList<>();
            for (int i = 0; i < PRODUCERS; i++) work.add(writer(i));
            for (int i = 0; i < EXPIRING; i++) work.add(leftAlone("expiring-" + i, 1000, transactions * i / EXPIRING));
            work.add(leftAlone("open", 3_600_000, transactions * 9 / 10));
            ExecutorService threads = Executors.newFixedThreadPool(work.size());
            for (var done : threads.invokeAll(work)) done.get();
            for (int i = 0; i < EXPIRING; i++) untilAborted(admin, topic + "-expiring-" + i);
        }
        // Closing a producer would abort its open transaction.
        Runtime.getRuntime().halt(0);
    }

    /** Takes the next transaction until there is none. The odd ones are aborted. */
    static Callable<Void> writer(int number) {
        return () -> {
            // Half of them compress.
            var producer = producer("writer-" + number, 900_000, number % 2 == 0 ? "none" : "lz4");
            for (int next = begun.getAndIncrement(); next < transactions; next = begun.getAndIncrement()) write(producer, next);
            return null;
        };
    }

    static void write(KafkaProducer<String, byte[]> producer, int number) throws Exception {
        Random random = new Random(seed * 1_000_000 + number);
        boolean isAborted = number % 2 == 1;
        boolean isLong = number < transactions / 5 && number % 20 < 2;
        int first = random.nextInt(PARTITIONS);
        int partitions = 1 + random.nextInt(3);
        producer.beginTransaction();
        for (int part = 0; part < (isLong ? 3 : 1); part++) {
            // Other producers continue meanwhile.
            while (isLong && begun.get() < number + part * transactions * 2 / 5) Thread.sleep(5);
            int records = 1 + random.nextInt(RECORDS_MAX);
            for (int i = 0; i < records; i++) send(producer, random, (first + random.nextInt(partitions)) % PARTITIONS, number);
            producer.flush();
        }
        if (isAborted && number % 50 == 1) sendTooLarge(producer, (first + partitions) % PARTITIONS);
        if (isAborted) producer.abortTransaction();
        else producer.commitTransaction();
        ended.incrementAndGet();
    }

    static void send(KafkaProducer<String, byte[]> producer, Random random, int partition, int transaction) {
        var value = new StringBuilder(transaction + " ");
        for (int letters = random.nextInt(500); letters > 0; letters--) value.append(LETTERS.charAt(random.nextInt(LETTERS.length())));
        // Each partition has its own keys.
        String key = partition + "-" + random.nextInt(KEYS);
        producer.send(new ProducerRecord<>(topic, partition, key, value.toString().getBytes(StandardCharsets.US_ASCII)));
    }

    /** The partition is in the transaction from then on, and has no record of it. */
    static void sendTooLarge(KafkaProducer<String, byte[]> producer, int partition) throws Exception {
        byte[] value = new byte[2 * MESSAGE_BYTES_MAX];
        new Random(seed).nextBytes(value);
        try {
            producer.send(new ProducerRecord<>(topic, partition, "too large", value)).get();
            throw new IllegalStateException("it was taken");
        } catch (java.util.concurrent.ExecutionException rejected) {
            if (!(rejected.getCause() instanceof RecordTooLargeException)) throw rejected;
        }
    }

    /**
     * Begins a transaction in half of the partitions, once so many others have ended, and never ends it. A cleaner stops
     * at the segment of an open transaction, so the last one must not come early.
     */
    static Callable<Void> leftAlone(String name, int timeoutMs, int after) {
        return () -> {
            var producer = producer(name, timeoutMs, "none");
            while (ended.get() < after) Thread.sleep(5);
            producer.beginTransaction();
            for (int i = 0; i < 3 * PARTITIONS; i++) send(producer, new Random(i), i % (PARTITIONS / 2), -1);
            producer.flush();
            return null;
        };
    }

    static void untilAborted(Admin admin, String id) throws Exception {
        while (admin.describeTransactions(List.of(id)).description(id).get().state() != TransactionState.COMPLETE_ABORT) Thread.sleep(50);
    }

    static KafkaProducer<String, byte[]> producer(String name, int timeoutMs, String codec) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", address, "transactional.id", topic + "-" + name, "transaction.timeout.ms", timeoutMs,
            "compression.type", codec, "batch.size", 4000, "buffer.memory", 4_000_000L);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }
}
