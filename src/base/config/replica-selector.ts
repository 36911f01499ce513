/** This class of Kafka's sends consumers to a replica in their rack (KIP-392): see server/api/replica-selector.ts. */
export const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'
