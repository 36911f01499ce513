// Decompresses the records of a batch a piece at a time, so that they are never in memory as a whole.
//
// Thread: an unpacker belongs to one thread, and is reused for batch after batch.
// Memory: input is untrusted. A size that it declares is checked against the codec's largest ratio.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

namespace millrace {

struct Piece {
  const uint8_t* data = nullptr;
  size_t length = 0;
};

class Unpacker {
 public:
  virtual ~Unpacker() = default;
  /** Starts on the batch's bytes after its header. They are read until the last `next`. */
  virtual void begin(const uint8_t* data, size_t length) = 0;
  /** Valid until the next call. Empty at the end, which is a clean one unless `has_failed`. */
  virtual Piece next() = 0;
  bool has_failed() const { return has_failed_; }

 protected:
  Piece fail() {
    has_failed_ = true;
    return {};
  }

  bool has_failed_ = false;
};

/** An unpacker's output buffer. It grows on demand, and a very large one is not kept. */
class Scratch {
 public:
  /** A decoder may write this much beyond the size that it requested. */
  static constexpr size_t SLACK_BYTES = 64;

  uint8_t* take(size_t bytes) {
    if (bytes > room_ || (room_ > KEPT_BYTES_MAX && bytes <= KEPT_BYTES_MAX)) {
      room_ = 0;
      bytes_.reset(new (std::nothrow) uint8_t[bytes + SLACK_BYTES]);
      if (bytes_ != nullptr) room_ = bytes;
    }
    return bytes_.get();
  }

 private:
  static constexpr size_t KEPT_BYTES_MAX = 4 << 20;
  std::unique_ptr<uint8_t[]> bytes_;
  size_t room_ = 0;
};

template <typename Unsigned>
inline Unsigned little_endian(const uint8_t* at) {
  Unsigned value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

std::unique_ptr<Unpacker> new_lz4_unpacker();
std::unique_ptr<Unpacker> new_snappy_unpacker();
/** These return null if the process has no zlib, or no zstd. */
std::unique_ptr<Unpacker> new_gzip_unpacker();
std::unique_ptr<Unpacker> new_zstd_unpacker();

/** One thread's unpackers, by Kafka's codec number. Each is created on first use. */
class Unpackers {
 public:
  /** Returns null for a codec that the add-on cannot decompress in this process. */
  Unpacker* find(int32_t codec) {
    Entry& entry = entries_[codec & 7];
    if (!entry.is_known) {
      entry.is_known = true;
      if (codec == 1) entry.unpacker = new_gzip_unpacker();
      if (codec == 2) entry.unpacker = new_snappy_unpacker();
      if (codec == 3) entry.unpacker = new_lz4_unpacker();
      if (codec == 4) entry.unpacker = new_zstd_unpacker();
    }
    return entry.unpacker.get();
  }

 private:
  struct Entry {
    bool is_known = false;
    std::unique_ptr<Unpacker> unpacker;
  };
  Entry entries_[8];
};

}  // namespace millrace
