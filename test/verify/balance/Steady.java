// A producer with Java's defaults, at a fixed rate. Each acknowledgement is a line: when it was due, its latency, partition, offset and number.
//
//   Steady BOOTSTRAP TOPIC PARTITION,… RECORDS_PER_SECOND RECORD_BYTES FILE
import java.io.PrintWriter;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Steady {
  static final int SECONDS_MAX = 900;

  public static void main(String[] words) throws Exception {
    int[] partitions = Arrays.stream(words[2].split(",")).mapToInt(Integer::parseInt).toArray();
    long rate = Long.parseLong(words[3]);
    String padding = " ".repeat(Integer.parseInt(words[4]));
    var out = new PrintWriter(words[5]);
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", words[0]), new StringSerializer(), new StringSerializer());
    producer.partitionsFor(words[1]);
    System.out.println("producing");
    long firstMs = System.currentTimeMillis(), firstNs = System.nanoTime();
    for (long n = 0; n < rate * SECONDS_MAX; n++) {
      long number = n, dueNs = firstNs + n * 1_000_000_000L / rate;
      while (System.nanoTime() < dueNs) LockSupport.parkNanos(dueNs - System.nanoTime());
      producer.send(new ProducerRecord<>(words[1], partitions[(int) (n % partitions.length)], null, n + padding), (at, error) -> {
        if (error != null) System.out.println("failed: " + error);
        else out.println((firstMs + number * 1000 / rate) + " " + (System.nanoTime() - dueNs) / 1000 + " " + at.partition() + " " + at.offset() + " " + number);
      });
      if (n % 50 == 0) out.flush();
    }
  }
}
