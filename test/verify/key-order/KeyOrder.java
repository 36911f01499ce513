// Apache Kafka's clients with their defaults. programs.ts describes the arguments and the lines.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

public class KeyOrder {
  public static void main(String[] words) throws Exception {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", words[1]));
    if (words[0].equals("consume")) consume(settings, words[2], words[3], words[4], words[5], Integer.parseInt(words[6]));
    else if (words[3].isEmpty()) produce(settings, words[2]);
    else transact(settings, words[2], words[3]);
  }

  static void produce(Map<String, Object> settings, String topic) throws Exception {
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.partitionsFor(topic);
    System.out.println("ready");
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line ->
        producer.send(recordOf(topic, line), (sent, error) -> report(line, error)));
  }

  static void transact(Map<String, Object> settings, String topic, String id) throws Exception {
    settings.put("transactional.id", id);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    producer.partitionsFor(topic);
    BlockingQueue<String> input = new LinkedBlockingQueue<>();
    new Thread(() -> new BufferedReader(new InputStreamReader(System.in)).lines().forEach(input::add)).start();
    System.out.println("ready");
    List<String> lines = new ArrayList<>();
    for (int count = 1; ; count++) {
      if (lines.isEmpty()) lines.add(input.take());
      input.drainTo(lines);
      KafkaException failure = null;
      try {
        producer.beginTransaction();
        for (String line : lines) producer.send(recordOf(topic, line));
        if (count % 5 == 0) {
          producer.flush();
          producer.abortTransaction();
          continue;
        }
        producer.commitTransaction();
      } catch (KafkaException error) {
        failure = error;
        producer.abortTransaction();
      }
      for (String line : lines) report(line, failure);
      lines.clear();
    }
  }

  static void consume(Map<String, Object> settings, String topic, String group, String protocol, String start, int napMs)
      throws Exception {
    settings.putAll(Map.of("group.id", group, "group.protocol", protocol, "auto.offset.reset", start));
    settings.put("isolation.level", "read_committed");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) {
        if (record.value().equals("nap")) Thread.sleep(napMs);
        System.out.println("read " + record.key() + " " + record.value() + " " + record.partition() + " " + record.offset());
      }
    }
  }

  static ProducerRecord<String, String> recordOf(String topic, String line) {
    String[] parts = line.split(" ");
    return new ProducerRecord<>(topic, parts[0], parts[1]);
  }

  static void report(String line, Exception error) {
    System.out.println(error == null ? "acknowledged " + line : "failed " + line + " " + error);
  }
}
