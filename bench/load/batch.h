// A record batch (magic 2) that is encoded once, stamped for each send, and checked when it is fetched.
//
// The stamp is in the first record's value. It has the run, the lane, the batch's number in that lane and partition,
// and the time at which it was due. Stamping costs only the checksum of the stamp, whatever the batch's length (see
// ZerosAfter). So does writing an idempotent producer's id and sequence into the header.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "bytes.h"
#include "crc32c.h"

constexpr size_t BATCH_HEADER_BYTES = 61;
constexpr size_t STAMP_BYTES = 28;

struct Stamp {
  uint32_t run = 0;
  uint32_t lane = 0;
  int64_t sequence = 0;
  int64_t intended_ns = 0;
};

struct ProducerId {
  int64_t id = -1;
  int16_t epoch = -1;
};

/** The batch that every request sends. */
class BatchTemplate {
 public:
  /**
   * Builds an uncompressed batch without keys, whose values are random letters. A `stamped` batch needs values of at
   * least STAMP_BYTES.
   */
  static BatchTemplate encode(int records, int value_bytes, bool is_stamped);
  /** Reads a batch from a file, compressed or not. It cannot be stamped. */
  static BatchTemplate read(const std::string& path);

  const Bytes& bytes() const { return bytes_; }
  int records() const { return records_; }
  uint32_t crc() const { return crc_; }
  bool is_stamped() const { return zeros_after_ != nullptr; }

  /** Stamps a copy of bytes() at `at`, and returns its CRC. */
  uint32_t stamp(uint8_t* at, const Stamp& stamp) const;
  /** Makes a copy of bytes() at `at` an idempotent producer's. Takes its CRC before that, and returns the new one. */
  uint32_t sign(uint8_t* at, uint32_t crc, const ProducerId& producer, int32_t base_sequence) const;

 private:
  Bytes bytes_;
  int records_ = 0;
  uint32_t crc_ = 0;
  size_t stamp_at_ = 0;
  std::shared_ptr<const ZerosAfter> zeros_after_;
  std::shared_ptr<const ZerosAfter> zeros_after_producer_;
};

/** A batch within a response. Only its header has been validated. */
struct BatchView {
  const uint8_t* at = nullptr;
  size_t length = 0;
  int64_t base_offset() const { return load_int64(at); }
  uint32_t crc() const { return static_cast<uint32_t>(load_int32(at + 17)); }
  int16_t attributes() const { return load_int16(at + 21); }
  int32_t last_offset_delta() const { return load_int32(at + 23); }
  int32_t records() const { return load_int32(at + 57); }
  int64_t next_offset() const { return base_offset() + last_offset_delta() + 1; }
};

enum class Walk { batch, end, malformed };

/** Takes the next batch from `at`. A partial batch at the end is skipped, and is no error. */
Walk next_batch(const uint8_t*& at, const uint8_t* end, BatchView& view);

/** Validates the CRC and the header's counts. Returns the error, or null. */
const char* corruption_of(const BatchView& view);

/** Reads the stamp of an uncompressed batch. Returns false if it has none. */
bool stamp_of(const BatchView& view, Stamp& stamp);
