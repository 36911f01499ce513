// Lets consumers of KIP-848 visit classic groups, each at another moment of a rebalance. Prints a line for each group: its name, a tab,
// and what went wrong.
//
//   Conversions ADDRESS STEP_MS
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class Conversions {
  static final String TOPIC = "orders";
  static final int PARTITIONS = 6;
  /** The two rounds of a cooperative rebalance take this long. */
  static final int REBALANCE_MS = 800;
  static String address;

  enum Moment { JOINS_DURING, LEAVES_DURING, LEAVES_AFTER, RETURNS_DURING }

  final String group;
  final Class<?> assignor;
  final Set<String> faults = new ConcurrentSkipListSet<>();
  final Map<TopicPartition, Member> owners = new ConcurrentHashMap<>();
  final List<Member> members = new ArrayList<>();

  Conversions(String group, Class<?> assignor) {
    this.group = group;
    this.assignor = assignor;
  }

  public static void main(String[] arguments) throws Exception {
    address = arguments[0];
    try (var admin = Admin.create(Map.of("bootstrap.servers", address))) {
      admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
    }
    var runs = new ArrayList<Callable<String>>();
    for (var assignor : List.of(RangeAssignor.class, CooperativeStickyAssignor.class))
      for (var moment : Moment.values())
        for (int ms = 0; ms <= REBALANCE_MS; ms += Integer.parseInt(arguments[1])) {
          int delayMs = ms;
          runs.add(() -> new Conversions(assignor.getSimpleName() + "-" + moment + "-" + delayMs, assignor).play(moment, delayMs));
        }
    var pool = Executors.newFixedThreadPool(8);
    for (var line : pool.invokeAll(runs)) System.out.println(line.get());
    pool.shutdown();
  }

  String play(Moment moment, int delayMs) throws Exception {
    join("classic");
    settle();
    join("classic");
    if (moment == Moment.JOINS_DURING) Thread.sleep(delayMs);
    else settle();
    var visitor = join("consumer");
    if (moment != Moment.LEAVES_DURING) settle();
    if (moment == Moment.LEAVES_DURING || moment == Moment.LEAVES_AFTER) Thread.sleep(delayMs);
    leave(visitor);
    if (moment == Moment.RETURNS_DURING) {
      Thread.sleep(delayMs);
      join("consumer");
    }
    // A member that is fenced learns so at its next heartbeat.
    Thread.sleep(REBALANCE_MS);
    settle();
    var line = group + "\t" + String.join(", ", faults);
    while (!members.isEmpty()) leave(members.get(0));
    return line;
  }

  Member join(String protocol) {
    var member = new Member(protocol);
    members.add(member);
    member.start();
    return member;
  }

  void leave(Member member) throws Exception {
    members.remove(member);
    member.isLeaving = true;
    member.join();
  }

  void settle() throws Exception {
    BooleanSupplier isEven = () ->
        members.stream().allMatch(each -> Collections.frequency(owners.values(), each) == PARTITIONS / members.size());
    for (int i = 0; i < 3000; i++) {
      if (isEven.getAsBoolean()) return;
      Thread.sleep(10);
    }
    faults.add("it does not settle");
  }

  class Member extends Thread implements ConsumerRebalanceListener {
    final KafkaConsumer<byte[], byte[]> consumer;
    volatile boolean isLeaving;

    Member(String protocol) {
      var config = new HashMap<String, Object>(
          Map.of("bootstrap.servers", address, "group.id", group, "group.protocol", protocol, "enable.auto.commit", false));
      if (protocol.equals("classic")) config.putAll(Map.of("heartbeat.interval.ms", 300, "partition.assignment.strategy", assignor.getName()));
      // A consumer closes only when its last fetch has returned.
      config.put("fetch.max.wait.ms", 50);
      consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    public void run() {
      try (consumer) {
        consumer.subscribe(List.of(TOPIC), this);
        while (!isLeaving) consumer.poll(Duration.ofMillis(20));
      } catch (RuntimeException error) {
        faults.add("a consumer ends with " + error);
      }
    }

    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      for (var partition : partitions) if (owners.put(partition, this) != null) faults.add("a partition has two owners");
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
      for (var partition : partitions) offsets.put(partition, new OffsetAndMetadata(0));
      try {
        consumer.commitSync(offsets);
      } catch (CommitFailedException | RebalanceInProgressException error) {
        faults.add("a commit fails");
      }
      for (var partition : partitions) owners.remove(partition, this);
    }

    public void onPartitionsLost(Collection<TopicPartition> partitions) {
      faults.add("partitions are lost");
      for (var partition : partitions) owners.remove(partition, this);
    }
  }
}
