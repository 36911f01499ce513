// Runs many transactional producers, or reads what they committed. Prints one line of JSON.
//
//   java Transactions.java write HOST:PORT TOPIC PARTITIONS PRODUCERS RECORDS RECORD_BYTES WARM_UP_SECONDS SECONDS
//   java Transactions.java read HOST:PORT TOPIC PARTITIONS
//
// Latencies are those of commitTransaction, which sends the remaining records and then ends the transaction. They count
// only after the JVM's warm-up. Transactions are counted from the start, as the broker's CPU is.
//
// Each record begins with a random number. A consumer must see the count and the sum of the committed ones.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Transactions {
    /** Every tenth transaction is aborted. */
    static final int COMMITS_AN_ABORT = 9;

    record Done(long commits, long aborts, long sum, long[] latencies) {}

    public static void main(String[] arguments) throws Exception {
        int partitions = Integer.parseInt(arguments[3]);
        if (arguments[0].equals("read")) read(arguments[1], arguments[2], partitions);
        else write(arguments[1], arguments[2], partitions, Arrays.stream(arguments).skip(4).mapToInt(Integer::parseInt).toArray());
    }

    static void write(String address, String topic, int partitions, int[] numbers) throws Exception {
        int producers = numbers[0];
        int records = numbers[1];
        var ready = new CountDownLatch(producers);
        var threads = Executors.newFixedThreadPool(producers);
        List<Callable<Done>> tasks = new ArrayList<>();
        for (int number = 0; number < producers; number++) {
            var random = new SplittableRandom(number);
            Map<String, Object> configs = Map.of("bootstrap.servers", address, "transactional.id", topic + "-" + number, "buffer.memory", 1L << 20);
            tasks.add(() -> {
                try (var producer = new KafkaProducer<>(configs, new ByteArraySerializer(), new ByteArraySerializer())) {
                    producer.initTransactions();
                    ready.countDown();
                    ready.await();
                    long start = System.nanoTime();
                    return transact(producer, topic, partitions, records, numbers[2], random, start + numbers[3] * 1_000_000_000L, start + (numbers[3] + numbers[4]) * 1_000_000_000L);
                }
            });
        }
        List<Done> done = new ArrayList<>();
        for (Future<Done> each : threads.invokeAll(tasks)) done.add(each.get());
        threads.shutdown();
        long commits = done.stream().mapToLong(Done::commits).sum();
        long[] latencies = done.stream().flatMapToLong(each -> Arrays.stream(each.latencies)).sorted().toArray();
        System.out.printf(
            "{\"seconds\": %d, \"commits\": %d, \"aborts\": %d, \"records\": %d, \"sum\": \"%d\", \"p50Ns\": %d, \"p99Ns\": %d}%n",
            numbers[3] + numbers[4], commits, done.stream().mapToLong(Done::aborts).sum(), commits * records,
            done.stream().mapToLong(Done::sum).sum(), latencies[latencies.length / 2], latencies[latencies.length * 99 / 100]);
    }

    /** Runs one transaction after another until `end`. */
    static Done transact(KafkaProducer<byte[], byte[]> producer, String topic, int partitions, int records, int recordBytes,
            SplittableRandom random, long warm, long end) {
        long commits = 0;
        long aborts = 0;
        long sum = 0;
        var latencies = new long[1024];
        int measured = 0;
        // Different producers abort at different times.
        for (long number = random.nextInt(COMMITS_AN_ABORT + 1); System.nanoTime() < end; number++) {
            long own = 0;
            producer.beginTransaction();
            for (int index = 0; index < records; index++) {
                long value = random.nextLong();
                own += value;
                producer.send(new ProducerRecord<>(topic, index % partitions, null, ByteBuffer.allocate(recordBytes).putLong(value).array()));
            }
            if (number % (COMMITS_AN_ABORT + 1) == 0) {
                // An abort would drop the records that are still unsent.
                producer.flush();
                producer.abortTransaction();
                aborts++;
                continue;
            }
            long start = System.nanoTime();
            producer.commitTransaction();
            long now = System.nanoTime();
            commits++;
            sum += own;
            if (start < warm) continue;
            if (measured == latencies.length) latencies = Arrays.copyOf(latencies, 2 * measured);
            latencies[measured++] = now - start;
        }
        return new Done(commits, aborts, sum, Arrays.copyOf(latencies, measured));
    }

    static void read(String address, String topic, int partitions) {
        Map<String, Object> configs = Map.of("bootstrap.servers", address, "isolation.level", "read_committed", "enable.auto.commit", false);
        var all = IntStream.range(0, partitions).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
        long records = 0;
        long sum = 0;
        try (var consumer = new KafkaConsumer<>(configs, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(all);
            consumer.seekToBeginning(all);
            var ends = consumer.endOffsets(all);
            while (all.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    records++;
                    sum += ByteBuffer.wrap(record.value()).getLong();
                }
            }
        }
        System.out.printf("{\"records\": %d, \"sum\": \"%d\"}%n", records, sum);
    }
}
