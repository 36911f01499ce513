// A producer of numbers, and a group of each kind that reads them. It prints "NAME number" for each record, until it is killed.
//
//   java Groups BOOTSTRAP DIRECTORY        the producer ends once DIRECTORY has the file "enough"
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

public class Groups {
  static final Duration POLL = Duration.ofSeconds(1);
  static final Serde<String> TEXT = Serdes.String();
  static String bootstrap;

  public static void main(String[] arguments) throws Exception {
    bootstrap = arguments[0];
    Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> fail(failure));
    new Thread(() -> consume("classic", "classic", "numbers")).start();
    new Thread(() -> consume("consumer", "consumer", "numbers")).start();
    new Thread(() -> consume("counts", "consumer", "counts")).start();
    new Thread(() -> consume("letters", "consumer", "dlq.numbers")).start();
    new Thread(Groups::work).start();
    count(arguments[1]);
    int last = 0;
    try (var producer = new KafkaProducer<>(with(Map.of()), TEXT.serializer(), TEXT.serializer())) {
      for (; !Files.exists(Path.of(arguments[1], "enough")); Thread.sleep(50)) {
        producer.send(new ProducerRecord<>("numbers", ++last % 3, "key", "" + last)).get();
        System.out.println("sent " + last);
      }
    }
    System.out.println("total " + last);
  }

  static void consume(String group, String protocol, String topic) {
    var properties = with(Map.of("group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
    var consumer = new KafkaConsumer<>(properties, TEXT.deserializer(), TEXT.deserializer());
    consumer.subscribe(List.of(topic));
    for (;;) for (var record : consumer.poll(POLL)) System.out.println(group + " " + record.value());
  }

  /** Every tenth record is rejected. */
  static void work() {
    var properties = with(Map.of("group.id", "share", "share.acknowledgement.mode", "explicit"));
    var worker = new KafkaShareConsumer<>(properties, TEXT.deserializer(), TEXT.deserializer());
    worker.subscribe(List.of("numbers"));
    for (;;) for (var record : worker.poll(POLL)) {
      System.out.println("share " + record.value());
      worker.acknowledge(record, record.value().endsWith("0") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
    }
  }

  /** A static member counts all records under one key, so its output is 1, 2, 3 and so on. */
  static void count(String directory) {
    var builder = new StreamsBuilder();
    builder.stream("numbers", Consumed.with(TEXT, TEXT)).groupBy((key, value) -> "all", Grouped.with(TEXT, TEXT))
      .count().toStream().mapValues(count -> "" + count).to("counts", Produced.with(TEXT, TEXT));
    var streams = new KafkaStreams(builder.build(), with(Map.of(
      "application.id", "streams", "group.protocol", "streams", "group.instance.id", "first", "state.dir", directory + "/state",
      "processing.guarantee", "exactly_once_v2", "commit.interval.ms", "500", "replication.factor", "3", "statestore.cache.max.bytes", "0")));
    streams.setUncaughtExceptionHandler(Groups::fail);
    streams.start();
  }

  static Properties with(Map<String, String> configs) {
    var properties = new Properties();
    properties.put("bootstrap.servers", bootstrap);
    properties.putAll(configs);
    return properties;
  }

  static <Never> Never fail(Throwable failure) {
    failure.printStackTrace();
    Runtime.getRuntime().halt(1);
    return null;
  }
}
