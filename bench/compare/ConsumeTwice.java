// Runs kafka-consumer-perf-test twice in one JVM, so that the second pass has compiled code.
import org.apache.kafka.tools.ConsumerPerformance;

public class ConsumeTwice {
  public static void main(String[] arguments) {
    ConsumerPerformance.main(arguments);
    ConsumerPerformance.main(arguments);
  }
}
