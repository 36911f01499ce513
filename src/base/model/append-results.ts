// The results of an append that are not Kafka's error codes. They pass through the same variables as those and between
// shards, so they are all defined here, each with its own number. None reaches the wire.

/** INVALID_RECORD: the topic is compacted. */
export const RECORDS_WITHOUT_KEY = -100
/** INVALID_TIMESTAMP: a timestamp is outside the allowed range. */
export const RECORDS_WITH_INVALID_TIMESTAMP = -101
/** INVALID_RECORD: the batch fails the topic's schema validation. */
export const RECORDS_WITH_UNKNOWN_SCHEMA = -102
/** INVALID_RECORD: the topic has schema validation, which this broker cannot do. */
export const NO_SCHEMA_REGISTRY = -103

/** Whatever the batch waits for will offer it again. A policy returns this after `OfferedBatch.postpone`. */
export const POSTPONED = -200
/** The log has the batch already. */
export const SEQUENCE_DUPLICATE = -201
/** The batch's condition does not hold. The producer gets OFFSET_OUT_OF_RANGE, with the log's end. */
export const CONFLICT = -202
/** The batch may be a retry of a producer that the log has forgotten. */
export const PRODUCER_FORGOTTEN = -203

/** The codes by which policies refuse a batch begin here, and go down. */
export const REFUSALS = -1000
