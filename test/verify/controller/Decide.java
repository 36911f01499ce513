package org.apache.kafka.controller;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.AbstractMap.SimpleImmutableEntry;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.FeatureUpdate.UpgradeType;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.metadata.FinalizedControllerFeatures;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.metadata.VersionRange;
import org.apache.kafka.metadata.placement.PlacementSpec;
import org.apache.kafka.metadata.placement.StripedReplicaPlacer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.timeline.SnapshotRegistry;

/**
 * Prints the decisions of Apache Kafka's controller classes. Each line of input is an event. Its line of output has the error or "-", the
 * response, and the records, which are already replayed.
 *
 *   begin INSYNCMIN UNCLEAN SESSIONMS     a new cluster
 *   time MS                               the clock
 *   replay OFFSET RECORD...               existing records
 *   call OFFSET KEY VERSION REQUEST ID... a request; new topics get the ids, not random ones
 *   fence OFFSET                          the first broker whose session has expired is fenced
 *   balance | unclean                     the records of these elections, which are not replayed
 *   place COUNT FACTOR                    the replica placement for that many new partitions
 */
public class Decide {
    static final int NODE = 100;

    static class Clock implements Time {
        long ms = 0;

        public long milliseconds() {
            return ms;
        }

        public long nanoseconds() {
            return ms * 1_000_000;
        }

        public void sleep(long ms) {
        }

        public void waitObject(Object object, Supplier<Boolean> condition, long deadlineMs) {
        }
    }

    final Clock clock = new Clock();
    final ClusterControlManager cluster;
    final FeatureControlManager features;
    final ConfigurationControlManager configs;
    final ReplicationControlManager replication;
    final ProducerIdControlManager producerIds;

    Decide(String inSyncMin, String unclean, long sessionMs) {
        LogContext log = new LogContext();
        SnapshotRegistry registry = new SnapshotRegistry(log);
        ClusterControlManager[] later = new ClusterControlManager[1];
        ReplicationControlManager[] replicationLater = new ReplicationControlManager[1];
        features = new FeatureControlManager.Builder().
            setSnapshotRegistry(registry).
            setQuorumFeatures(new QuorumFeatures(NODE, QuorumFeatures.defaultSupportedFeatureMap(false), List.of(NODE))).
            setKRaftVersionAccessor(new KRaftVersionAccessor() {
                public KRaftVersion kraftVersion() {
                    return KRaftVersion.KRAFT_VERSION_1;
                }

                public void upgradeKRaftVersion(int epoch, KRaftVersion version, boolean validateOnly) {
                }
            }).
            setClusterFeatureSupportDescriber(new ClusterFeatureSupportDescriber() {
                public Iterator<Map.Entry<Integer, Map<String, VersionRange>>> brokerSupported() {
                    return later[0].brokerSupportedFeatures();
                }

                public Iterator<Map.Entry<Integer, Map<String, VersionRange>>> controllerSupported() {
                    return later[0].controllerSupportedFeatures();
                }
            }).
            build();
        cluster = new ClusterControlManager.Builder().
            setClusterId("the-cluster").
            setTime(clock).
            setSnapshotRegistry(registry).
            // millrace expires a session at its last millisecond, and Kafka at the next one.
            setSessionTimeoutNs(sessionMs * 1_000_000 - 1).
            setReplicaPlacer(new StripedReplicaPlacer(new Random(1))).
            setFeatureControlManager(features).
            setBrokerShutdownHandler((id, isClean, records) -> replicationLater[0].handleBrokerShutdown(id, isClean, records)).
            build();
        later[0] = cluster;
        configs = new ConfigurationControlManager.Builder().
            setSnapshotRegistry(registry).
            setKafkaConfigSchema(new KafkaConfigSchema(
                Map.of(
                    ConfigResource.Type.BROKER, new ConfigDef(AbstractKafkaConfig.CONFIG_DEF),
                    ConfigResource.Type.TOPIC, LogConfig.configDefCopy()),
                ServerTopicConfigSynonyms.ALL_TOPIC_CONFIG_SYNONYMS)).
            setStaticConfig(Map.of("min.insync.replicas", inSyncMin, "unclean.leader.election.enable", unclean)).
            setNodeId(NODE).
            setFeatureControl(features).
            build();
        replication = new ReplicationControlManager.Builder().
            setSnapshotRegistry(registry).
            setConfigurationControl(configs).
            setClusterControl(cluster).
            setFeatureControl(features).
            build();
        replicationLater[0] = replication;
        producerIds = new ProducerIdControlManager.Builder().
            setSnapshotRegistry(registry).
            setClusterControlManager(cluster).
            build();
        cluster.activate();
    }

    void replay(ApiMessage message, long offset) {
        switch (MetadataRecordType.fromId(message.apiKey())) {
            case REGISTER_BROKER_RECORD -> cluster.replay((RegisterBrokerRecord) message, offset);
            case UNREGISTER_BROKER_RECORD -> cluster.replay((UnregisterBrokerRecord) message);
            case BROKER_REGISTRATION_CHANGE_RECORD -> cluster.replay((BrokerRegistrationChangeRecord) message);
            case REGISTER_CONTROLLER_RECORD -> cluster.replay((RegisterControllerRecord) message);
            case TOPIC_RECORD -> replication.replay((TopicRecord) message);
            case PARTITION_RECORD -> replication.replay((PartitionRecord) message);
            case PARTITION_CHANGE_RECORD -> replication.replay((PartitionChangeRecord) message);
            case REMOVE_TOPIC_RECORD -> replication.replay((RemoveTopicRecord) message);
            case CLEAR_ELR_RECORD -> replication.replay((ClearElrRecord) message);
            case CONFIG_RECORD -> configs.replay((ConfigRecord) message);
            case FEATURE_LEVEL_RECORD -> features.replay((FeatureLevelRecord) message);
            case PRODUCER_IDS_RECORD -> producerIds.replay((ProducerIdsRecord) message);
            case NO_OP_RECORD -> { }
            default -> throw new IllegalArgumentException("no such record here: " + message);
        }
    }

    record Decision(ApiMessage response, List<ApiMessageAndVersion> records) { }

    Decision call(long offset, int key, short version, ByteBufferAccessor in, List<Uuid> ids) {
        RequestHeaderData header = new RequestHeaderData().setRequestApiKey((short) key).setRequestApiVersion(version);
        ControllerRequestContext context =
            new ControllerRequestContext(header, KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
        switch (key) {
            case 19: {
                var request = new CreateTopicsRequestData(in, version);
                var result = replication.createTopics(context, request, Set.of(), true);
                return new Decision(result.response(), withIds(result.records(), ids));
            }
            case 37: {
                var request = new CreatePartitionsRequestData(in, version);
                var result = replication.createPartitions(context, request.topics().valuesList());
                return new Decision(new CreatePartitionsResponseData().setResults(result.response()), result.records());
            }
            case 43: {
                var result = replication.electLeaders(new ElectLeadersRequestData(in, version));
                return new Decision(result.response(), result.records());
            }
            case 44: {
                var request = new IncrementalAlterConfigsRequestData(in, version);
                Map<ConfigResource, Map<String, Map.Entry<OpType, String>>> changes = new HashMap<>();
                for (var resource : request.resources()) {
                    Map<String, Map.Entry<OpType, String>> operations = new HashMap<>();
                    for (var config : resource.configs()) {
                        operations.put(config.name(),
                            new SimpleImmutableEntry<>(OpType.forId(config.configOperation()), config.value()));
                    }
                    changes.put(new ConfigResource(ConfigResource.Type.forId(resource.resourceType()),
                        resource.resourceName()), operations);
                }
                var result = configs.incrementalAlterConfigs(changes, false, true);
                return new Decision(null, result.records());
            }
            case 45: {
                var result = replication.alterPartitionReassignments(new AlterPartitionReassignmentsRequestData(in, version));
                return new Decision(result.response(), result.records());
            }
            case 46: {
                var request = new ListPartitionReassignmentsRequestData(in, version);
                return new Decision(replication.listPartitionReassignments(request.topics(), Long.MAX_VALUE), List.of());
            }
            case 56: {
                var result = replication.alterPartition(context, new AlterPartitionRequestData(in, version));
                return new Decision(result.response(), result.records());
            }
            case 57: {
                var request = new UpdateFeaturesRequestData(in, version);
                Map<String, Short> updates = new HashMap<>();
                Map<String, UpgradeType> types = new HashMap<>();
                for (var update : request.featureUpdates()) {
                    updates.put(update.feature(), update.maxVersionLevel());
                    types.put(update.feature(), UpgradeType.fromCode(update.upgradeType()));
                }
                var result = configs.updateFeatures(updates, types, request.validateOnly(), 1);
                ApiError error = result.response();
                return new Decision(new UpdateFeaturesResponseData().setErrorCode(error.error().code()).
                    setErrorMessage(error.message()), result.records());
            }
            case 62: {
                var request = new BrokerRegistrationRequestData(in, version);
                Map<String, Short> levels = new HashMap<>(features.finalizedFeatures(Long.MAX_VALUE).featureMap());
                levels.put(KRaftVersion.FEATURE_NAME, (short) 1);
                var result = cluster.registerBroker(request, offset, new FinalizedControllerFeatures(levels, Long.MAX_VALUE),
                    version >= 3);
                return new Decision(new BrokerRegistrationResponseData().setBrokerEpoch(result.response().epoch()),
                    result.records());
            }
            case 63: {
                var request = new BrokerHeartbeatRequestData(in, version);
                cluster.trackBrokerHeartbeat(request.brokerId(), request.brokerEpoch());
                var result = replication.processBrokerHeartbeat(request,
                    cluster.registerBrokerRecordOffset(request.brokerId()).orElse(-1));
                var reply = result.response();
                if (reply.inControlledShutdown()) stopping = request.brokerId();
                return new Decision(new BrokerHeartbeatResponseData().setIsCaughtUp(reply.isCaughtUp()).
                    setIsFenced(reply.isFenced()).setShouldShutDown(reply.shouldShutDown()), result.records());
            }
            case 64: {
                var result = replication.unregisterBroker(new UnregisterBrokerRequestData(in, version).brokerId());
                return new Decision(new UnregisterBrokerResponseData(), result.records());
            }
            case 67: {
                var request = new AllocateProducerIdsRequestData(in, version);
                var result = producerIds.generateNextProducerId(request.brokerId(), request.brokerEpoch());
                return new Decision(new AllocateProducerIdsResponseData().
                    setProducerIdStart(result.response().firstProducerId()).
                    setProducerIdLen(result.response().size()), result.records());
            }
            case 73: {
                var result = replication.handleAssignReplicasToDirs(new AssignReplicasToDirsRequestData(in, version));
                return new Decision(result.response(), result.records());
            }
            default:
                throw new IllegalArgumentException("no such request here: " + key);
        }
    }

    /** The broker that the last heartbeat leaves in a controlled shutdown, or -1. */
    int stopping = -1;

    static List<ApiMessageAndVersion> withIds(List<ApiMessageAndVersion> records, List<Uuid> ids) {
        Iterator<Uuid> next = ids.iterator();
        Uuid id = null;
        for (ApiMessageAndVersion each : records) {
            if (each.message() instanceof TopicRecord topic) topic.setTopicId(id = next.next());
            if (each.message() instanceof PartitionRecord partition) partition.setTopicId(id);
        }
        return records;
    }

    static final MetadataRecordSerde SERDE = new MetadataRecordSerde();

    static ApiMessageAndVersion read(String text) {
        byte[] bytes = Base64.getDecoder().decode(text);
        return SERDE.read(new ByteBufferAccessor(ByteBuffer.wrap(bytes)), bytes.length);
    }

    static String written(ApiMessageAndVersion record) {
        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer buffer = ByteBuffer.allocate(SERDE.recordSize(record, cache));
        SERDE.write(record, cache, new ByteBufferAccessor(buffer));
        return Base64.getEncoder().encodeToString(buffer.array());
    }

    static String answered(Decide decide, String[] words) {
        long offset = words.length > 1 ? Long.parseLong(words[1]) : 0;
        String response = "-";
        String error = "-";
        List<ApiMessageAndVersion> records = List.of();
        boolean isDone = true;
        try {
            switch (words[0]) {
                case "time":
                    decide.clock.ms = offset;
                    break;
                case "replay":
                    List<ApiMessageAndVersion> given = new ArrayList<>();
                    for (int i = 2; i < words.length; i++) given.add(read(words[i]));
                    records = given;
                    break;
                case "fence": {
                    var result = decide.replication.maybeFenceOneStaleBroker();
                    records = result.records();
                    response = result.response() ? "more" : "-";
                    break;
                }
                case "balance":
                    records = decide.replication.maybeBalancePartitionLeaders().records();
                    isDone = false;
                    break;
                case "unclean":
                    records = decide.replication.maybeElectUncleanLeaders().records();
                    isDone = false;
                    break;
                case "place": {
                    PlacementSpec wanted = new PlacementSpec(0, (int) offset, Short.parseShort(words[2]));
                    var placed = decide.cluster.replicaPlacer().place(wanted, decide.replication.clusterDescriber);
                    List<String> lists = new ArrayList<>();
                    for (var each : placed.assignments()) lists.add(each.replicas().toString().replace(" ", ""));
                    return "- " + String.join(";", lists);
                }
                case "call": {
                    short version = Short.parseShort(words[3]);
                    byte[] request = Base64.getDecoder().decode(words[4]);
                    List<Uuid> ids = Arrays.stream(words).skip(5).map(Uuid::fromString).toList();
                    Decision decision = decide.call(offset, Integer.parseInt(words[2]), version,
                        new ByteBufferAccessor(ByteBuffer.wrap(request)), ids);
                    records = decision.records;
                    if (decision.response != null) {
                        ByteBufferAccessor bytes = MessageUtil.toByteBufferAccessor(decision.response, version);
                        response = Base64.getEncoder().encodeToString(MessageUtil.byteBufferToArray(bytes.buffer()));
                    }
                    break;
                }
                default:
                    throw new IllegalArgumentException(words[0]);
            }
        } catch (ApiException e) {
            error = Errors.forException(e).name();
        } catch (RuntimeException e) {
            error = "FAILS:" + e.getClass().getSimpleName();
        }
        if (isDone) {
            for (ApiMessageAndVersion record : records) decide.replay(record.message(), offset++);
            if (decide.stopping >= 0) {
                decide.cluster.heartbeatManager().maybeUpdateControlledShutdownOffset(decide.stopping, offset - 1);
            }
            decide.stopping = -1;
        }
        StringBuilder line = new StringBuilder(error).append(' ').append(response);
        if (!words[0].equals("replay")) for (ApiMessageAndVersion record : records) line.append(' ').append(written(record));
        return line.toString();
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        PrintStream out = new PrintStream(System.out, false);
        Decide decide = null;
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            if (words[0].equals("begin")) {
                decide = new Decide(words[1], words[2], Long.parseLong(words[3]));
                out.println("- -");
            } else {
                out.println(answered(decide, words));
            }
            out.flush();
        }
    }
}
