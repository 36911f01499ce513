#include "records/batch.h"

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "arena.h"
#include "border.h"
#include "records/batch_header.h"
#include "records/crc32c.h"
#include "records/records.h"

namespace millrace {

static inline void put64(int32_t* row, int32_t word, int64_t value) {
  row[word] = static_cast<int32_t>(value);
  row[word + 1] = static_cast<int32_t>(value >> 32);
}

// A batch that stays compressed is known by its header only. Its first record is taken to have the base timestamp.
static void use_header_timestamps(const uint8_t* batch, SeenRecords& seen) {
  const int64_t base = std::clamp(int64(batch + AT_BASE_TIMESTAMP), -TIME_MAX, TIME_MAX);
  seen.timestamp_min = base;
  seen.timestamp_max = std::max(base, int64(batch + AT_MAX_TIMESTAMP));
}

// Decompresses the batch if need be, walks its records, and puts the findings into its row.
static int32_t validate_records(const uint8_t* batch, size_t length, int32_t limits, Decompression& decompression, int32_t* row) {
  const int32_t codec = row[BATCH_ATTRIBUTES] & COMPRESSION_MASK;
  const bool is_trusted = (limits & RUN_FROM_LOG) != 0;
  const bool is_tried = codec != 0 && (limits & RUN_DECOMPRESS) != 0 && length <= decompression.packed_bytes_max();
  Unpacker* const unpacker = is_tried ? decompression.unpackers.find(codec) : nullptr;
  int32_t flags = 0;
  SeenRecords seen;
  if (codec == 0 || unpacker != nullptr) {
    const RecordRules rules{.count = row[BATCH_RECORD_COUNT],
                            .last_offset_delta = row[BATCH_LAST_OFFSET_DELTA],
                            .base_timestamp = int64(batch + AT_BASE_TIMESTAMP),
                            .has_gaps = is_trusted,
                            .bytes_max = decompression.bytes_max,
                            .key_hash = static_cast<KeyHash>((limits & KEY_HASH_MASK) >> KEY_HASH_SHIFT),
                            .reads_schema_ids = (limits & RUN_SCHEMA_IDS) != 0};
    const RecordsVerdict verdict = walk_records(batch + HEADER_BYTES, length - HEADER_BYTES, unpacker, rules, seen);
    if (verdict == RecordsVerdict::INVALID) return RUN_INVALID_RECORD;
    if (verdict == RecordsVerdict::TOO_LONG && decompression.rejects_longer) return RUN_TOO_LONG;
    if (verdict == RecordsVerdict::TOO_LONG) flags |= BATCH_IS_UNCHECKED;
  } else {
    flags |= BATCH_IS_UNCHECKED;
  }
  if ((flags & BATCH_IS_UNCHECKED) != 0) {
    seen = {};
    use_header_timestamps(batch, seen);
  } else {
    flags |= limits & KEY_HASH_MASK;
  }
  const int64_t declared = int64(batch + AT_MAX_TIMESTAMP);
  const bool is_header_right = is_trusted || seen.timestamp_max == std::clamp(declared, -TIME_MAX, TIME_MAX);
  if (!is_header_right) flags |= BATCH_HAS_LATER_RECORD;
  if (seen.has_null_key) flags |= BATCH_HAS_NULL_KEY;
  if (seen.keys.has_key) flags |= BATCH_HAS_HASHED_KEY;
  row[BATCH_FLAGS] = flags;
  row[BATCH_KEY_FIRST] = static_cast<int32_t>(seen.keys.first);
  row[BATCH_KEY_STRIDE] = static_cast<int32_t>(seen.keys.stride);
  row[BATCH_KEY_SCHEMA_ID] = seen.key_schema.id();
  row[BATCH_VALUE_SCHEMA_ID] = seen.value_schema.id();
  row[BATCH_DECOMPRESSED_RECORD_MAX] = codec == 0 ? 0 : seen.length_max;
  put64(row, BATCH_MAX_TIMESTAMP, is_header_right ? declared : seen.timestamp_max);
  put64(row, BATCH_MIN_TIMESTAMP, seen.timestamp_min);
  return RUN_OK;
}

// Validates the batch at `batch`, of which `left` bytes are available, and fills its row except for BATCH_OFFSET.
static int32_t validate_batch(const uint8_t* batch, size_t left, int32_t limits, Decompression& decompression, int32_t* row) {
  if (left < HEADER_BYTES) return RUN_CORRUPT;
  const int32_t counted = int32(batch + AT_LENGTH);
  if (counted < static_cast<int32_t>(HEADER_BYTES - UNCOUNTED_BYTES)) return RUN_CORRUPT;
  const size_t length = static_cast<size_t>(counted) + UNCOUNTED_BYTES;
  if (length > left) return RUN_CORRUPT;
  if (batch[AT_MAGIC] != 2) return RUN_BAD_MAGIC;
  const uint32_t crc = big_endian<uint32_t>(batch + AT_CRC);
  if (crc32c(0, batch + AT_ATTRIBUTES, length - AT_ATTRIBUTES) != crc) return RUN_BAD_CRC;
  const int32_t attributes = int16(batch + AT_ATTRIBUTES);
  if ((attributes & COMPRESSION_MASK) > COMPRESSION_MAX) return RUN_CORRUPT;

  const int64_t base_offset = int64(batch + AT_BASE_OFFSET);
  const int32_t last_delta = int32(batch + AT_LAST_OFFSET_DELTA);
  const int64_t producer_id = int64(batch + AT_PRODUCER_ID);
  const int32_t base_sequence = int32(batch + AT_BASE_SEQUENCE);
  const int32_t record_count = int32(batch + AT_RECORD_COUNT);
  if (last_delta < 0 || record_count < 0 || record_count - 1 > last_delta) return RUN_INVALID_RECORD;
  if ((limits & RUN_FROM_LOG) == 0) {
    if (record_count - 1 != last_delta || (attributes & CONTROL) != 0) return RUN_INVALID_RECORD;
    if ((attributes & TRANSACTIONAL) != 0 && producer_id < 0) return RUN_INVALID_RECORD;
    if (base_offset != 0 || (producer_id >= 0 && base_sequence < 0)) return RUN_INVALID_RECORD;
  }

  row[BATCH_LENGTH] = static_cast<int32_t>(length);
  row[BATCH_RECORD_COUNT] = record_count;
  row[BATCH_ATTRIBUTES] = attributes;
  put64(row, BATCH_PRODUCER_ID, producer_id);
  row[BATCH_PRODUCER_EPOCH] = int16(batch + AT_PRODUCER_EPOCH);
  row[BATCH_BASE_SEQUENCE] = base_sequence;
  row[BATCH_LAST_OFFSET_DELTA] = last_delta;
  row[BATCH_CRC] = static_cast<int32_t>(crc);
  row[BATCH_LEADER_EPOCH] = int32(batch + AT_LEADER_EPOCH);
  put64(row, BATCH_BASE_OFFSET, base_offset);
  return validate_records(batch, length, limits, decompression, row);
}

void validate_run(const uint8_t* arena, size_t from, size_t to, int32_t limits, Decompression& decompression, BatchRows& rows,
                  int32_t* result) {
  const bool trusted = (limits & RUN_FROM_LOG) != 0;
  const int32_t batches_max = limits & RUN_BATCHES_MAX_MASK;
  const size_t first_row = rows.filled;
  int32_t status = from == to && !trusted ? RUN_INVALID_RECORD : RUN_OK;
  int32_t count = 0;
  size_t at = from;
  while (at < to && status == RUN_OK) {
    if (count == batches_max) {
      status = RUN_TOO_MANY;
    } else if (rows.filled == rows.room) {
      status = RUN_TABLE_FULL;
    } else {
      int32_t* row = rows.words + rows.filled * BATCH_WORDS;
      status = validate_batch(arena + at, to - at, limits, decompression, row);
      if (status != RUN_OK) break;
      row[BATCH_OFFSET] = static_cast<int32_t>(at);
      at += static_cast<uint32_t>(row[BATCH_LENGTH]);
      rows.filled++;
      count++;
    }
  }
  result[0] = status;
  result[1] = count;
  result[2] = static_cast<int32_t>(first_row);
  result[3] = static_cast<int32_t>(at);
}

// ---------------------------------------------------------------------------------------------------------------

// new BatchValidator(arenas: readonly Uint8Array[])
class BatchValidator : public Napi::ObjectWrap<BatchValidator> {
 public:
  explicit BatchValidator(const Napi::CallbackInfo& info) : Napi::ObjectWrap<BatchValidator>(info) {
    if (is_terminating(*this)) return;
    uint32_t decompressed_bytes_max;
    if (!arenas_.hold(info.Env(), info[0]) || napi_get_value_uint32(info.Env(), info[1], &decompressed_bytes_max) != napi_ok) {
      Napi::TypeError::New(info.Env(), "new BatchValidator(arenas: Uint8Array[], decompressedBytesMax)").ThrowAsJavaScriptException();
      return;
    }
    decompression_.bytes_max = decompressed_bytes_max;
    bind_method<&BatchValidator::validate>(*this, "validate");
  }

  static void define(Napi::Env env, Napi::Object exports) {
    exports.Set("BatchValidator", DefineClass(env, "BatchValidator", {}));
  }

 private:
  // validate(runs: Int32Array, runCount: number, runResults: Int32Array, batches: Int32Array): void
  Napi::Value validate(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    const Words<int32_t> runs = int32_words(env, info[0]);
    const Words<int32_t> results = int32_words(env, info[2]);
    const Words<int32_t> batches = int32_words(env, info[3]);
    uint32_t run_count;
    if (!runs || !results || !batches || napi_get_value_uint32(env, info[1], &run_count) != napi_ok) {
      Napi::TypeError::New(env, "validate(runs: Int32Array, runCount, runResults: Int32Array, batches: Int32Array)")
          .ThrowAsJavaScriptException();
      return env.Undefined();
    }
    if (run_count > runs.length / RUN_WORDS || run_count > results.length / RUN_RESULT_WORDS) {
      Napi::RangeError::New(env, "validate: more runs than rows").ThrowAsJavaScriptException();
      return env.Undefined();
    }
    BatchRows rows{batches.data, 0, batches.length / BATCH_WORDS};
    for (uint32_t index = 0; index < run_count; index++) {
      const int32_t* run = runs.data + static_cast<size_t>(index) * RUN_WORDS;
      const Span* arena = arenas_.find(static_cast<uint32_t>(run[0]));
      const size_t from = static_cast<uint32_t>(run[1]);
      const size_t length = static_cast<uint32_t>(run[2]);
      if (arena == nullptr || !arena->holds(from, length)) {
        Napi::RangeError::New(env, "validate: a run outside of its arena").ThrowAsJavaScriptException();
        return env.Undefined();
      }
      validate_run(arena->data, from, from + length, run[3], decompression_, rows,
                   results.data + static_cast<size_t>(index) * RUN_RESULT_WORDS);
    }
    return env.Undefined();
  }

  ArenaTable arenas_;
  Decompression decompression_;
};

void register_batch(Napi::Env env, Napi::Object exports) {
  BatchValidator::define(env, exports);
  export_constants(exports, {
    {"RUN_WORDS", RUN_WORDS},
    {"RUN_BATCHES_MAX_MASK", RUN_BATCHES_MAX_MASK},
    {"RUN_FROM_LOG", RUN_FROM_LOG},
    {"RUN_DECOMPRESS", RUN_DECOMPRESS},
    {"KEY_HASH_SHIFT", KEY_HASH_SHIFT},
    {"KEY_HASH_MASK", KEY_HASH_MASK},
    {"RUN_SCHEMA_IDS", RUN_SCHEMA_IDS},
    {"RUN_RESULT_WORDS", RUN_RESULT_WORDS},
    {"RUN_OK", RUN_OK},
    {"RUN_CORRUPT", RUN_CORRUPT},
    {"RUN_BAD_CRC", RUN_BAD_CRC},
    {"RUN_BAD_MAGIC", RUN_BAD_MAGIC},
    {"RUN_INVALID_RECORD", RUN_INVALID_RECORD},
    {"RUN_TOO_MANY", RUN_TOO_MANY},
    {"RUN_TABLE_FULL", RUN_TABLE_FULL},
    {"RUN_TOO_LONG", RUN_TOO_LONG},
    {"BATCH_WORDS", BATCH_WORDS},
    {"BATCH_OFFSET", BATCH_OFFSET},
    {"BATCH_LENGTH", BATCH_LENGTH},
    {"BATCH_RECORD_COUNT", BATCH_RECORD_COUNT},
    {"BATCH_ATTRIBUTES", BATCH_ATTRIBUTES},
    {"BATCH_PRODUCER_ID", BATCH_PRODUCER_ID},
    {"BATCH_PRODUCER_EPOCH", BATCH_PRODUCER_EPOCH},
    {"BATCH_BASE_SEQUENCE", BATCH_BASE_SEQUENCE},
    {"BATCH_MAX_TIMESTAMP", BATCH_MAX_TIMESTAMP},
    {"BATCH_LAST_OFFSET_DELTA", BATCH_LAST_OFFSET_DELTA},
    {"BATCH_CRC", BATCH_CRC},
    {"BATCH_LEADER_EPOCH", BATCH_LEADER_EPOCH},
    {"BATCH_FLAGS", BATCH_FLAGS},
    {"BATCH_BASE_OFFSET", BATCH_BASE_OFFSET},
    {"BATCH_MIN_TIMESTAMP", BATCH_MIN_TIMESTAMP},
    {"BATCH_DECOMPRESSED_RECORD_MAX", BATCH_DECOMPRESSED_RECORD_MAX},
    {"BATCH_KEY_FIRST", BATCH_KEY_FIRST},
    {"BATCH_KEY_STRIDE", BATCH_KEY_STRIDE},
    {"BATCH_KEY_SCHEMA_ID", BATCH_KEY_SCHEMA_ID},
    {"BATCH_VALUE_SCHEMA_ID", BATCH_VALUE_SCHEMA_ID},
    {"BATCH_HAS_NULL_KEY", BATCH_HAS_NULL_KEY},
    {"BATCH_HAS_LATER_RECORD", BATCH_HAS_LATER_RECORD},
    {"BATCH_IS_UNCHECKED", BATCH_IS_UNCHECKED},
    {"BATCH_HAS_HASHED_KEY", BATCH_HAS_HASHED_KEY},
  });
}

}  // namespace millrace
