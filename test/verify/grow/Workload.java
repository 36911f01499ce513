// A producer and a consumer group that run until stdin ends, whatever happens to the cluster.
//
//   java -cp … Workload.java SERVERS TOPIC [CLIENT.PROPERTIES]     prints `running` after the first commit, and lines of `name value` at the end
import java.io.FileInputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

public class Workload {
  static final int KEYS = 50;
  static final long INTERVAL_MS = 2;
  static final AtomicBoolean isOver = new AtomicBoolean();
  static final AtomicLong sent = new AtomicLong();
  static final AtomicLong acknowledged = new AtomicLong();
  static final AtomicLong longestMs = new AtomicLong();
  static final AtomicBoolean hasRead = new AtomicBoolean();
  static final Properties given = new Properties();
  static final List<String> problems = new ArrayList<>();

  public static void main(String[] arguments) throws Exception {
    if (arguments.length > 2) given.load(new FileInputStream(arguments[2]));
    Thread producer = new Thread(() -> produce(arguments[0], arguments[1]));
    producer.start();
    Map<Long, Long> latest = new HashMap<>();
    Set<Long> read = new HashSet<>();
    Thread consumer = new Thread(() -> consume(arguments[0], arguments[1], latest, read));
    consumer.start();
    while (!hasRead.get()) Thread.sleep(10);
    System.out.println("running");
    while (System.in.read() >= 0);
    isOver.set(true);
    producer.join();
    consumer.join();
    System.out.println("sent " + sent);
    System.out.println("acknowledged " + acknowledged);
    System.out.println("read " + read.size());
    System.out.println("longestMs " + longestMs);
    synchronized (problems) {
      for (String problem : problems.subList(0, Math.min(20, problems.size()))) System.out.println("problem " + problem);
    }
  }

  /** Sends each value once, and the values of a key in order. */
  static void produce(String servers, String topic) {
    Properties settings = common(servers);
    settings.put("acks", "all");
    settings.put("linger.ms", "0");
    settings.put("key.serializer", LongSerializer.class.getName());
    settings.put("value.serializer", LongSerializer.class.getName());
    try (KafkaProducer<Long, Long> producer = new KafkaProducer<>(settings)) {
      while (!isOver.get()) {
        long value = sent.getAndIncrement();
        long sentAt = System.nanoTime();
        producer.send(new ProducerRecord<>(topic, value % KEYS, value), (metadata, error) -> {
          longestMs.accumulateAndGet((System.nanoTime() - sentAt) / 1_000_000, Math::max);
          if (error == null) acknowledged.incrementAndGet();
          else report("producer: " + error);
        });
        Thread.sleep(INTERVAL_MS);
      }
    } catch (Exception error) {
      report("producer ended: " + error);
    }
  }

  /** Reads until it has everything that was acknowledged, or nothing has come for half a minute. */
  static void consume(String servers, String topic, Map<Long, Long> latest, Set<Long> read) {
    Properties settings = common(servers);
    settings.put("group.id", given.getProperty("group.id", "workload"));
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", "false");
    settings.put("key.deserializer", LongDeserializer.class.getName());
    settings.put("value.deserializer", LongDeserializer.class.getName());
    try (KafkaConsumer<Long, Long> consumer = new KafkaConsumer<>(settings)) {
      consumer.subscribe(List.of(topic));
      long lastRecordAt = System.nanoTime();
      while (!isOver.get() || read.size() < sent.get()) {
        boolean hasRecords = false;
        for (ConsumerRecord<Long, Long> record : consumer.poll(Duration.ofMillis(100))) {
          hasRecords = true;
          Long before = latest.get(record.key());
          latest.merge(record.key(), record.value(), Math::max);
          // Records are delivered again after a lost commit, but none may be skipped.
          if (record.value() > (before == null ? record.key() : before + KEYS)) {
            report("consumer: " + record.value() + " came after " + before + " at " + record.partition() + ":" + record.offset());
          }
          read.add(record.value());
        }
        if (hasRecords) {
          consumer.commitSync();
          hasRead.set(true);
          lastRecordAt = System.nanoTime();
        } else if (isOver.get() && System.nanoTime() - lastRecordAt > 30_000_000_000L) break;
      }
    } catch (Exception error) {
      report("consumer ended: " + error);
    }
  }

  static Properties common(String servers) {
    Properties settings = new Properties();
    settings.putAll(given);
    settings.put("bootstrap.servers", servers);
    settings.put("client.id", "workload");
    settings.put("reconnect.backoff.max.ms", "200");
    return settings;
  }

  static void report(String problem) {
    synchronized (problems) {
      problems.add(problem);
    }
  }
}
