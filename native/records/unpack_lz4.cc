// LZ4 frames, as Kafka's clients write them:
//
//   magic, flags, block size, [content size], header checksum; blocks, each with its length before it and perhaps a
//   checksum after it; 0 for the end, perhaps a checksum of the content. Integers are little-endian.
//
// A frame that Kafka's Java client cannot read is rejected: one with dependent blocks, a dictionary, or a wrong
// checksum of its header or of a block. Bytes after its end are ignored, and so is the content checksum.
#include <algorithm>

#include "records/unpacker.h"

namespace millrace {

static constexpr uint32_t MAGIC = 0x184d2204;
static constexpr uint8_t VERSION_MASK = 0xc0;
static constexpr uint8_t VERSION = 0x40;
static constexpr uint8_t HAS_INDEPENDENT_BLOCKS = 0x20;
static constexpr uint8_t HAS_BLOCK_CHECKSUMS = 0x10;
static constexpr uint8_t HAS_CONTENT_SIZE = 0x08;
static constexpr uint8_t HAS_CONTENT_CHECKSUM = 0x04;
static constexpr uint8_t RESERVED_FLAGS = 0x03;
static constexpr uint8_t RESERVED_BLOCK_BITS = 0x8f;
static constexpr uint32_t IS_PLAIN = 0x80000000;
/** The largest compression ratio of a block. */
static constexpr size_t RATIO_MAX = 255;

// XXH32 with seed 0.
static uint32_t xxhash32(const uint8_t* at, size_t length) {
  constexpr uint32_t P1 = 2654435761u, P2 = 2246822519u, P3 = 3266489917u, P4 = 668265263u, P5 = 374761393u;
  const auto rotate = [](uint32_t value, int bits) { return (value << bits) | (value >> (32 - bits)); };
  const uint8_t* const end = at + length;
  uint32_t hash = P5;
  if (length >= 16) {
    uint32_t lanes[4] = {P1 + P2, P2, 0, 0 - P1};
    for (; end - at >= 16; at += 16) {
      for (int lane = 0; lane < 4; lane++) {
        lanes[lane] = rotate(lanes[lane] + little_endian<uint32_t>(at + 4 * lane) * P2, 13) * P1;
      }
    }
    hash = rotate(lanes[0], 1) + rotate(lanes[1], 7) + rotate(lanes[2], 12) + rotate(lanes[3], 18);
  }
  hash += static_cast<uint32_t>(length);
  for (; end - at >= 4; at += 4) hash = rotate(hash + little_endian<uint32_t>(at) * P3, 17) * P4;
  for (; at < end; at++) hash = rotate(hash + *at * P5, 11) * P1;
  hash = (hash ^ (hash >> 15)) * P2;
  hash = (hash ^ (hash >> 13)) * P3;
  return hash ^ (hash >> 16);
}

// A length of four bits continues in bytes of 255, up to the first that is less.
static inline bool read_more(const uint8_t*& in, const uint8_t* in_end, size_t& length) {
  uint8_t byte;
  do {
    if (in == in_end) return false;
    byte = *in++;
    length += byte;
  } while (byte == 255);
  return true;
}

// Copies `length` bytes from `distance` back, which may overlap. May write up to 31 bytes more.
static inline void copy_match(uint8_t* out, size_t distance, size_t length) {
  const uint8_t* from = out - distance;
  uint8_t* const end = out + length;
  if (distance >= 16) {
    do {
      std::memcpy(out, from, 16);
      out += 16;
      from += 16;
    } while (out < end);
    return;
  }
  // The pattern that repeats is doubled until 16 bytes of it can be copied at a time.
  while (out < end && static_cast<size_t>(out - from) < 16) {
    const size_t count = out - from;
    for (size_t index = 0; index < count; index++) out[index] = from[index];
    out += count;
  }
  while (out < end) {
    std::memcpy(out, from, 16);
    out += 16;
    from += 16;
  }
}

// Returns the length of the output, at most `out_max`, or -1. `out` has Scratch::SLACK_BYTES more.
static ptrdiff_t unpack_block(const uint8_t* in, size_t in_length, uint8_t* const out_start, size_t out_max) {
  const uint8_t* const in_end = in + in_length;
  uint8_t* out = out_start;
  uint8_t* const out_end = out + out_max;
  for (;;) {
    if (in == in_end) return -1;
    const uint8_t token = *in++;
    size_t literals = token >> 4;
    // Most sequences are short and far from both ends. They are copied in pieces of fixed length, with one check.
    if (literals < 15 && (token & 15) < 15 && in_end - in >= 32 && out_end - out >= 64) {
      const size_t distance = little_endian<uint16_t>(in + literals);
      if (distance >= 18 && distance <= static_cast<size_t>(out - out_start) + literals) {
        std::memcpy(out, in, 16);
        in += literals + 2;
        out += literals;
        std::memcpy(out, out - distance, 18);
        out += (token & 15) + 4;
        continue;
      }
    }
    if (literals == 15 && !read_more(in, in_end, literals)) return -1;
    if (literals > static_cast<size_t>(in_end - in) || literals > static_cast<size_t>(out_end - out)) return -1;
    if (literals <= 16 && in_end - in >= 16) {
      std::memcpy(out, in, 16);
    } else {
      std::memcpy(out, in, literals);
    }
    in += literals;
    out += literals;
    if (in == in_end) return out - out_start;

    if (in_end - in < 2) return -1;
    const size_t distance = little_endian<uint16_t>(in);
    in += 2;
    size_t length = (token & 15) + 4;
    if (length == 19 && !read_more(in, in_end, length)) return -1;
    if (distance == 0 || distance > static_cast<size_t>(out - out_start)) return -1;
    if (length > static_cast<size_t>(out_end - out)) return -1;
    copy_match(out, distance, length);
    out += length;
  }
}

class Lz4Unpacker : public Unpacker {
 public:
  void begin(const uint8_t* data, size_t length) override {
    at_ = data;
    end_ = data + length;
    has_ended_ = false;
    has_failed_ = !read_header();
  }

  Piece next() override {
    while (!has_failed_ && !has_ended_) {
      if (end_ - at_ < 4) return fail();
      const uint32_t head = little_endian<uint32_t>(at_);
      at_ += 4;
      if (head == 0) {
        has_ended_ = true;
        return (flags_ & HAS_CONTENT_CHECKSUM) != 0 && end_ - at_ < 4 ? fail() : Piece{};
      }
      const size_t length = head & ~IS_PLAIN;
      const size_t checksum = (flags_ & HAS_BLOCK_CHECKSUMS) != 0 ? 4 : 0;
      if (length > block_bytes_max_ || length + checksum > static_cast<size_t>(end_ - at_)) return fail();
      if (checksum != 0 && xxhash32(at_, length) != little_endian<uint32_t>(at_ + length)) return fail();
      const Piece piece = (head & IS_PLAIN) != 0 ? Piece{at_, length} : unpack(length);
      at_ += length + checksum;
      if (piece.length > 0) return piece;
    }
    return {};
  }

 private:
  bool read_header() {
    if (end_ - at_ < 7 || little_endian<uint32_t>(at_) != MAGIC) return false;
    const uint8_t* const checked = at_ + 4;
    flags_ = checked[0];
    const int block_code = checked[1] >> 4;
    if ((flags_ & VERSION_MASK) != VERSION || (flags_ & HAS_INDEPENDENT_BLOCKS) == 0) return false;
    if ((flags_ & RESERVED_FLAGS) != 0 || (checked[1] & RESERVED_BLOCK_BITS) != 0 || block_code < 4) return false;
    block_bytes_max_ = size_t{1} << (8 + 2 * block_code);
    const size_t checked_bytes = (flags_ & HAS_CONTENT_SIZE) != 0 ? 10 : 2;
    if (static_cast<size_t>(end_ - checked) <= checked_bytes) return false;
    at_ = checked + checked_bytes + 1;
    return checked[checked_bytes] == static_cast<uint8_t>(xxhash32(checked, checked_bytes) >> 8);
  }

  Piece unpack(size_t length) {
    const size_t room = std::min(block_bytes_max_, length * RATIO_MAX);
    uint8_t* const output = scratch_.take(room);
    const ptrdiff_t unpacked = output == nullptr ? -1 : unpack_block(at_, length, output, room);
    return unpacked < 0 ? fail() : Piece{output, static_cast<size_t>(unpacked)};
  }

  const uint8_t* at_ = nullptr;
  const uint8_t* end_ = nullptr;
  uint8_t flags_ = 0;
  size_t block_bytes_max_ = 0;
  bool has_ended_ = false;
  Scratch scratch_;
};

std::unique_ptr<Unpacker> new_lz4_unpacker() { return std::make_unique<Lz4Unpacker>(); }

}  // namespace millrace
