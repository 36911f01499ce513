// Validates record batches (format v2) in place in an arena. No call depends on the one before it.
#pragma once

#include <napi.h>

#include <cstddef>
#include <cstdint>

#include "records/unpacker.h"

namespace millrace {

// One row of `runs`: arena, offset, length, how many batches to accept (low 16 bits) and flags.
inline constexpr int32_t RUN_WORDS = 4;
inline constexpr int32_t RUN_BATCHES_MAX_MASK = 0xffff;
inline constexpr int32_t RUN_FROM_LOG = 1 << 16;
inline constexpr int32_t RUN_DECOMPRESS = 1 << 17;
// These two bits are a KeyHash, in the flags of a run and in BATCH_FLAGS.
inline constexpr int32_t KEY_HASH_SHIFT = 18;
inline constexpr int32_t KEY_HASH_MASK = 3 << KEY_HASH_SHIFT;
inline constexpr int32_t RUN_SCHEMA_IDS = 1 << 20;
// One row of `runResults`: status, valid batches, first row in `batches`, where validation stopped.
inline constexpr int32_t RUN_RESULT_WORDS = 4;

inline constexpr int32_t RUN_OK = 0;
inline constexpr int32_t RUN_CORRUPT = 1;
inline constexpr int32_t RUN_BAD_CRC = 2;
inline constexpr int32_t RUN_BAD_MAGIC = 3;
inline constexpr int32_t RUN_INVALID_RECORD = 4;
inline constexpr int32_t RUN_TOO_MANY = 5;
inline constexpr int32_t RUN_TABLE_FULL = 6;
inline constexpr int32_t RUN_TOO_LONG = 7;

inline constexpr int32_t BATCH_WORDS = 23;
inline constexpr int32_t BATCH_OFFSET = 0;
inline constexpr int32_t BATCH_LENGTH = 1;
inline constexpr int32_t BATCH_RECORD_COUNT = 2;
inline constexpr int32_t BATCH_ATTRIBUTES = 3;
inline constexpr int32_t BATCH_PRODUCER_ID = 4;
inline constexpr int32_t BATCH_PRODUCER_EPOCH = 6;
inline constexpr int32_t BATCH_BASE_SEQUENCE = 7;
inline constexpr int32_t BATCH_MAX_TIMESTAMP = 8;
inline constexpr int32_t BATCH_LAST_OFFSET_DELTA = 10;
inline constexpr int32_t BATCH_CRC = 11;
inline constexpr int32_t BATCH_LEADER_EPOCH = 12;
inline constexpr int32_t BATCH_FLAGS = 13;
inline constexpr int32_t BATCH_BASE_OFFSET = 14;
inline constexpr int32_t BATCH_MIN_TIMESTAMP = 16;
inline constexpr int32_t BATCH_DECOMPRESSED_RECORD_MAX = 18;
inline constexpr int32_t BATCH_KEY_FIRST = 19;
inline constexpr int32_t BATCH_KEY_STRIDE = 20;
inline constexpr int32_t BATCH_KEY_SCHEMA_ID = 21;
inline constexpr int32_t BATCH_VALUE_SCHEMA_ID = 22;

inline constexpr int32_t BATCH_HAS_NULL_KEY = 1;
inline constexpr int32_t BATCH_HAS_LATER_RECORD = 2;
inline constexpr int32_t BATCH_IS_UNCHECKED = 4;
inline constexpr int32_t BATCH_HAS_HASHED_KEY = 8;

/** One thread's decompressors, and their limit for a batch. */
struct Decompression {
  Unpackers unpackers;
  /** The limit for the decompressed records. */
  size_t bytes_max = 0;
  /** Whether a longer batch is RUN_TOO_LONG. Otherwise it stays compressed. */
  bool rejects_longer = false;

  /** A larger batch is not even tried if it may stay compressed, since records usually shrink to a quarter. */
  size_t packed_bytes_max() const { return rejects_longer ? SIZE_MAX : bytes_max / 4; }
};

/** A table of batches, with the number of filled rows and of all rows. */
struct BatchRows {
  int32_t* words;
  size_t filled;
  size_t room;
};

/** Validates [from, to) of an arena into one row of `runResults`. */
void validate_run(const uint8_t* arena, size_t from, size_t to, int32_t limits, Decompression& decompression, BatchRows& rows,
                  int32_t* result);

void register_batch(Napi::Env env, Napi::Object exports);

}  // namespace millrace
