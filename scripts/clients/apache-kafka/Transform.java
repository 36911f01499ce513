// Kafka's own client as a transformer: see ../lib/client.ts.
//
//   java Transform PARAMETER=VALUE …
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApplicationRecoverableException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import sun.misc.Signal;

public class Transform {
    static volatile boolean isStopping = false;
    static volatile boolean isDoomed = false;

    static KafkaConsumer<String, String> consumer;
    static KafkaProducer<String, String> producer;
    static String output;

    public static void main(String[] arguments) throws Exception {
        Map<String, String> given = Stream.of(arguments).map(each -> each.split("=", 2)).collect(Collectors.toMap(each -> each[0], each -> each[1]));
        output = given.get("output");
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            isStopping = true;
            try {
                main.join();
            } catch (InterruptedException ignored) {
            }
        }));
        Signal.handle(new Signal("HUP"), _signal -> isDoomed = true);
        consumer = new KafkaConsumer<>(Map.of(
            "bootstrap.servers", given.get("bootstrap"), "group.id", given.get("group"), "isolation.level", "read_committed",
            "enable.auto.commit", "false", "auto.offset.reset", "earliest", "max.poll.records", given.get("recordsMax"),
            "session.timeout.ms", given.get("sessionMs"), "heartbeat.interval.ms", "500"
        ), new StringDeserializer(), new StringDeserializer());
        producer = new KafkaProducer<>(Map.of(
            "bootstrap.servers", given.get("bootstrap"), "transactional.id", given.get("transactionalId")
        ), new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        consumer.subscribe(List.of(given.get("topic")));
        int abortEach = Integer.parseInt(given.get("abortEach"));
        for (int number = 1; !isStopping; ) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
            if (!records.isEmpty()) transform(records, number++ % abortEach == 0);
        }
        producer.close();
        consumer.close();
    }

    static void transform(ConsumerRecords<String, String> records, boolean isAborted) {
        try {
            producer.beginTransaction();
            for (ConsumerRecord<String, String> record : records) {
                long number = Long.parseLong(record.value());
                producer.send(new ProducerRecord<>(output, record.partition(), record.value(), "" + number * number));
            }
            Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
            for (TopicPartition partition : records.partitions()) positions.put(partition, new OffsetAndMetadata(consumer.position(partition)));
            producer.sendOffsetsToTransaction(positions, consumer.groupMetadata());
            // As with SIGKILL, nothing is closed.
            if (isDoomed) Runtime.getRuntime().halt(137);
            if (isAborted) {
                producer.flush();
                abort();
            } else commit();
        } catch (ApplicationRecoverableException | InvalidConfigurationException fatal) {
            // The producer is fenced, or has had a fatal error.
            throw fatal;
        } catch (KafkaException failure) {
            System.err.println("aborts after " + failure);
            abort();
        }
    }

    /** After a timeout the outcome is unknown, and the only allowed call is another commit. */
    static void commit() {
        while (true) {
            try {
                producer.commitTransaction();
                return;
            } catch (TimeoutException late) {
                System.err.println("commits again after " + late);
            }
        }
    }

    static void abort() {
        producer.abortTransaction();
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            if (committed.get(partition) == null) consumer.seekToBeginning(List.of(partition));
            else consumer.seek(partition, committed.get(partition));
        }
    }
}
