// Validates the records of one batch, and sums up their keys and timestamps. Pure; it stores no record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>

#include "records/key_hashes.h"
#include "records/unpacker.h"

namespace millrace {

/** Timestamps are clamped to this, so that JavaScript holds them exactly. */
inline constexpr int64_t TIME_MAX = int64_t{1} << 52;
inline constexpr int64_t NO_TIMESTAMP = -1;

/** The header of a batch, as far as its records have to match it. */
struct RecordRules {
  int32_t count;
  int32_t last_offset_delta;
  int64_t base_timestamp;
  /** Compaction has left gaps between the offset deltas. */
  bool has_gaps;
  /** The limit for decompressed bytes. More is RecordsVerdict::TOO_LONG. */
  size_t bytes_max;
  /** Unless this is NONE, the keys are hashed. */
  KeyHash key_hash;
  /** The schema ids before keys and values are read. */
  bool reads_schema_ids;
};

/** The schema id that all keys, or all values, of a batch begin with. Nulls do not count. */
class SharedSchemaId {
 public:
  /** An id that is not positive stands for a field without one. */
  void add(int32_t id) { id_ = id > 0 && (id_ == 0 || id_ == id) ? id : MIXED; }
  /** It is 0 if there is no such id. */
  int32_t id() const { return id_ == MIXED ? 0 : id_; }

 private:
  static constexpr int32_t MIXED = -1;
  int32_t id_ = 0;
};

struct SeenRecords {
  bool has_null_key = false;
  // The length field of the longest record.
  int32_t length_max = 0;
  // NO_TIMESTAMP if no record has one. Both are clamped to ±TIME_MAX.
  int64_t timestamp_max = NO_TIMESTAMP;
  int64_t timestamp_min = NO_TIMESTAMP;
  KeySpread keys;
  SharedSchemaId key_schema;
  SharedSchemaId value_schema;
};

enum class RecordsVerdict { VALID, INVALID, TOO_LONG };

/** `body` has the records. With an unpacker they are compressed. */
RecordsVerdict walk_records(const uint8_t* body, size_t length, Unpacker* unpacker, const RecordRules& rules, SeenRecords& seen);

}  // namespace millrace
