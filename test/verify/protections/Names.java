// Prints the names of all settings of brokers and configs of topics that Apache Kafka has, the internal ones too.
public class Names {
  public static void main(String[] arguments) {
    for (String name : kafka.server.KafkaConfig.configDef().names()) System.out.println("broker " + name);
    for (String name : org.apache.kafka.storage.internals.log.LogConfig.configKeys().keySet()) System.out.println("topic " + name);
  }
}
