// The Java clients of `verify mirror`. Each runs until its stop file exists, or to the end of the topics if that is "-".
//
//   produce BOOTSTRAP STOP                transactions over both topics, of which every fifth is aborted
//   consume BOOTSTRAP STOP GROUP TOPIC    prints "partition offset key value" with read_committed, and commits what it has printed
import java.io.File;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class Clients {
  public static void main(String[] args) throws Exception {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", args[1]);
    if (args[0].equals("produce")) produce(settings, new File(args[2]));
    else consume(settings, args[2].equals("-") ? null : new File(args[2]), args[3], args[4]);
  }

  static void produce(Properties settings, File stop) throws Exception {
    settings.put("transactional.id", "load");
    settings.put("compression.type", "gzip");
    for (long n = 0, transactions = 0; ; ) {
      KafkaProducer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
      try {
        producer.initTransactions();
        while (!stop.exists()) {
          producer.beginTransaction();
          for (int i = 0; i < 30; i++, n++) {
            producer.send(new ProducerRecord<>("plain", "k" + n, "v" + n));
            if (i % 5 == 0) producer.send(new ProducerRecord<>("compacted", "k" + n % 499, n % 35 == 0 ? null : "v" + n));
          }
          producer.flush();
          Thread.sleep(50);
          if (++transactions % 5 == 0) producer.abortTransaction();
          else producer.commitTransaction();
          System.out.println("ended");
        }
        return;
      } catch (KafkaException error) {
        System.err.println(error);
      } finally {
        producer.close(Duration.ZERO);
      }
    }
  }

  static void consume(Properties settings, File stop, String group, String topic) throws Exception {
    settings.put("group.id", group);
    settings.put("isolation.level", "read_committed");
    settings.put("enable.auto.commit", "false");
    // A group that resumes must find its offsets, and they must be in range.
    settings.put("auto.offset.reset", stop == null && group.equals("readers") ? "none" : "earliest");
    Map<TopicPartition, OffsetAndMetadata> done = new HashMap<>();
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      for (boolean isLast = false; !isLast; ) {
        StringBuilder lines = new StringBuilder();
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
          TopicPartition partition = new TopicPartition(topic, record.partition());
          // A rebalance in the source repeats what was not committed. That is none of the mirror's doing.
          if (stop != null && done.containsKey(partition) && record.offset() < done.get(partition).offset()) continue;
          done.put(partition, new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""));
          lines.append(record.partition() + " " + record.offset() + " " + record.key() + " " + record.value() + "\n");
        }
        System.out.print(lines);
        try {
          consumer.commitSync(done);
          isLast = stop == null ? isAtEnd(consumer) : stop.exists();
        } catch (KafkaException error) {
          System.err.println(error);
        }
        if (stop != null) Thread.sleep(200);
      }
    }
  }

  static boolean isAtEnd(KafkaConsumer<String, String> consumer) {
    Map<TopicPartition, Long> ends = consumer.endOffsets(consumer.assignment());
    return !ends.isEmpty() && ends.keySet().stream().allMatch(each -> consumer.position(each) >= ends.get(each));
  }
}
