// Java producers with their default settings, for producer-ids.test.ts. Each line of the input is a command:
//
//   open NAME BOOTSTRAP      starts a producer
//   send NAME TOPIC VALUE    sends a record, and prints "stored VALUE" or "failed VALUE ERROR"
import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

public class Producers {
  public static void main(String[] args) {
    Map<String, Producer<String, String>> producers = new HashMap<>();
    for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
      String command = input.next();
      String name = input.next();
      if (command.equals("open")) producers.put(name, open(input.next()));
      else send(producers.get(name), input.next(), input.next());
    }
  }

  static Producer<String, String> open(String bootstrap) {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  static void send(Producer<String, String> producer, String topic, String value) {
    producer.send(
        new ProducerRecord<>(topic, value),
        (metadata, error) -> System.out.println(error == null ? "stored " + value : "failed " + value + " " + error));
  }
}
