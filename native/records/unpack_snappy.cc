// Snappy, in the two framings that Kafka's clients send: blocks after a header, as xerial's Java library writes them,
// or one raw block.
//
//   xerial: 82 'SNAPPY' 00, version, oldest compatible version; then blocks, each after its length. All are int32,
//   big-endian, but clients have written the two versions in either byte order.
//
//   A block: its uncompressed length, seven bits a byte, the lowest first; then literals and back references.
#include <algorithm>

#include "records/unpacker.h"

namespace millrace {

static constexpr uint8_t SNAPPY_MAGIC[8] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
static constexpr size_t SNAPPY_HEADER_BYTES = 16;
/** Three bytes expand to 64 at most. */
static constexpr size_t SNAPPY_RATIO_MAX = 22;

static bool is_header(const uint8_t* at, const uint8_t* end) {
  return static_cast<size_t>(end - at) >= SNAPPY_HEADER_BYTES &&
         std::memcmp(at, SNAPPY_MAGIC, sizeof(SNAPPY_MAGIC)) == 0;
}

static inline void copy_back(uint8_t* out, size_t distance, size_t length) {
  const uint8_t* from = out - distance;
  if (distance >= 16) {
    // A copy has at most 64 bytes: up to four pieces of 16, of which the last may go beyond the end.
    for (size_t done = 0; done < length; done += 16) std::memcpy(out + done, from + done, 16);
  } else {
    for (size_t index = 0; index < length; index++) out[index] = from[index];
  }
}

// Whether the tags from `in` to its end fill exactly `length` bytes. `out` has Scratch::SLACK_BYTES more.
static bool unpack_tags(const uint8_t* in, const uint8_t* const in_end, uint8_t* const out_start, size_t length) {
  uint8_t* out = out_start;
  uint8_t* const out_end = out + length;
  while (in < in_end) {
    const uint8_t tag = *in++;
    const size_t left = in_end - in;
    size_t count = (tag >> 2) + size_t{1};
    if ((tag & 3) == 0) {
      if (count > 60) {
        const size_t more = count - 60;
        if (more > left) return false;
        count = 0;
        for (size_t index = 0; index < more; index++) count |= static_cast<size_t>(in[index]) << (8 * index);
        count++;
        in += more;
      }
      if (count > static_cast<size_t>(in_end - in) || count > static_cast<size_t>(out_end - out)) return false;
      if (count <= 16 && in_end - in >= 16) {
        std::memcpy(out, in, 16);
      } else {
        std::memcpy(out, in, count);
      }
      in += count;
      out += count;
      continue;
    }
    size_t distance;
    if ((tag & 3) == 1) {
      if (left < 1) return false;
      count = ((tag >> 2) & 7) + 4;
      distance = (static_cast<size_t>(tag >> 5) << 8) | in[0];
      in += 1;
    } else if ((tag & 3) == 2) {
      if (left < 2) return false;
      distance = little_endian<uint16_t>(in);
      in += 2;
    } else {
      if (left < 4) return false;
      distance = little_endian<uint32_t>(in);
      in += 4;
    }
    if (distance == 0 || distance > static_cast<size_t>(out - out_start)) return false;
    if (count > static_cast<size_t>(out_end - out)) return false;
    copy_back(out, distance, count);
    out += count;
  }
  return out == out_end;
}

class SnappyUnpacker : public Unpacker {
 public:
  void begin(const uint8_t* data, size_t length) override {
    at_ = data;
    end_ = data + length;
    has_failed_ = false;
    has_blocks_ = is_header(at_, end_);
    if (has_blocks_) at_ += SNAPPY_HEADER_BYTES;
  }

  Piece next() override {
    while (!has_failed_ && at_ < end_) {
      const size_t left = end_ - at_;
      if (!has_blocks_) return unpack(left);
      // Streams may be concatenated, each with its header.
      if (is_header(at_, end_)) {
        at_ += SNAPPY_HEADER_BYTES;
        continue;
      }
      // The Java library takes a rest that is shorter than a length for the end.
      if (left < 4) return {};
      const size_t length = __builtin_bswap32(little_endian<uint32_t>(at_));
      if (length > left - 4) return fail();
      at_ += 4;
      const Piece piece = unpack(length);
      if (piece.length > 0) return piece;
    }
    return {};
  }

 private:
  Piece unpack(size_t block_bytes) {
    const uint8_t* in = at_;
    at_ += block_bytes;
    size_t length = 0;
    int shift = 0;
    do {
      if (in == at_ || shift > 28) return fail();
      length |= static_cast<size_t>(*in & 0x7f) << shift;
      shift += 7;
    } while (*in++ >= 0x80);
    if (length > block_bytes * SNAPPY_RATIO_MAX) return fail();
    uint8_t* const output = scratch_.take(length);
    if (output == nullptr || !unpack_tags(in, at_, output, length)) return fail();
    return {output, length};
  }

  const uint8_t* at_ = nullptr;
  const uint8_t* end_ = nullptr;
  bool has_blocks_ = false;
  Scratch scratch_;
};

std::unique_ptr<Unpacker> new_snappy_unpacker() { return std::make_unique<SnappyUnpacker>(); }

}  // namespace millrace
