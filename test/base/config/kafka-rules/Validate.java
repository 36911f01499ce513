// Gives settings to Apache Kafka's own validation, and prints one line of JSON for each folder that stdin names.
//
// A folder has a server.properties, or an environment.json, which the wrapper of Kafka's image turns into one.
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kafka.docker.KafkaDockerWrapper$;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.storage.internals.log.LogConfig;
import scala.collection.Seq;
import scala.jdk.javaapi.CollectionConverters;

final ObjectMapper json = new ObjectMapper();

void main() throws Exception {
  for (String folder; (folder = IO.readln()) != null; ) {
    Map<String, Object> verdict;
    try {
      verdict = Map.of("meaning", meaningOf(load(Path.of(folder))));
    } catch (Exception refusal) {
      verdict = Map.of("problems", List.of(refusal.toString()));
    }
    IO.println(json.writeValueAsString(verdict));
  }
}

KafkaConfig load(Path folder) throws Exception {
  Path variables = folder.resolve("environment.json");
  if (Files.exists(variables)) {
    var environment = json.readValue(variables.toFile(), new TypeReference<Map<String, String>>() {});
    var inScala = scala.collection.immutable.Map.from(CollectionConverters.asScala(environment));
    Path none = folder.resolve("none");
    KafkaDockerWrapper$.MODULE$.prepareServerConfigs(none, none, folder, inScala);
  }
  var config = KafkaConfig.fromProps(Utils.loadProps(folder.resolve("server.properties").toString()), false);
  LogConfig.validateBrokerLogConfigValues(config.extractLogConfigMap(), false);
  return config;
}

Map<String, Object> meaningOf(KafkaConfig config) {
  var roles = config.getList("process.roles").stream().sorted().toList();
  boolean isBroker = roles.contains("broker");
  boolean isController = roles.contains("controller");
  var voters = QuorumConfig.parseVoterIds(config.quorumConfig().voters()).stream().sorted().toList();
  return Map.of(
      "node.id", config.nodeId(),
      "process.roles", roles,
      "listeners", textsOf(config.listeners()),
      "for brokers", isBroker ? textsOf(config.effectiveAdvertisedBrokerListeners()) : List.of(),
      "for controllers", isController ? textsOf(config.effectiveAdvertisedControllerListeners()) : List.of(),
      "inter.broker.listener.name", isBroker ? config.interBrokerListenerName().value() : "",
      "voters", voters,
      "log.dirs", config.logDirs(),
      "log.retention.ms", config.logRetentionTimeMillis(),
      "broker.rack", String.valueOf(config.getString("broker.rack")));
}

List<String> textsOf(Seq<Endpoint> endpoints) {
  return CollectionConverters.asJava(endpoints).stream()
      .map(each -> "%s %s %s %d".formatted(
          each.listener(), each.securityProtocol(), each.host() == null ? "" : each.host(), each.port()))
      .sorted()
      .toList();
}
