// The cleaner's offset map, in memory that JavaScript owns. Both sides read and fill the same map, so the hash must
// equal that of src/storage/cleaner/key-hash.ts, and the slots those of src/storage/cleaner/offset-map.ts. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace millrace {

inline constexpr int32_t KEY_BLOCK_BYTES = 16;
inline constexpr int32_t KEY_TABLE_WORDS = 2 * KEY_BLOCK_BYTES * 256 * 4;
inline constexpr int32_t MAP_SLOT_WORDS = 6;

struct KeyDigest {
  uint64_t low = 0;
  uint64_t high = 0;

  bool operator==(const KeyDigest&) const = default;
};

class OffsetMap {
 public:
  /** `tables` has KEY_TABLE_WORDS. At least one of the slots must stay empty. */
  OffsetMap(const int32_t* tables, int32_t* slots, size_t slot_count) : tables_(tables), slots_(slots), slot_count_(slot_count) {}

  KeyDigest digest_of(const uint8_t* key, size_t length) const {
    KeyDigest digest;
    for (size_t at = 0; at < length; at += KEY_BLOCK_BYTES) {
      if (at > 0) {
        uint8_t before[KEY_BLOCK_BYTES];
        std::memcpy(before, &digest, sizeof(before));
        digest = with_rows({}, KEY_BLOCK_BYTES, before, sizeof(before));
      }
      digest = with_rows(digest, 0, key + at, std::min<size_t>(KEY_BLOCK_BYTES, length - at));
    }
    return digest;
  }

  /** The map is far larger than the CPU's caches. A slot may span two of their lines. */
  void prefetch(const KeyDigest& digest) const {
    const int32_t* const slot = slots_ + home_of(digest) * MAP_SLOT_WORDS;
    __builtin_prefetch(slot);
    __builtin_prefetch(slot + MAP_SLOT_WORDS - 1);
  }

  /** Returns -1 if the key is not there. */
  double get(const KeyDigest& digest) const { return stored_in(find(digest)) - 1; }

  /** Returns whether the key is new. */
  bool set(const KeyDigest& digest, double offset) {
    int32_t* const slot = find(digest);
    const bool is_new = stored_in(slot) == 0;
    const double stored = offset + 1;
    std::memcpy(slot, &digest, sizeof(digest));
    std::memcpy(slot + DIGEST_WORDS, &stored, sizeof(stored));
    return is_new;
  }

 private:
  static constexpr size_t DIGEST_WORDS = 4;

  static KeyDigest digest_in(const int32_t* words) {
    uint64_t halves[2];
    std::memcpy(halves, words, sizeof(halves));
    return {halves[0], halves[1]};
  }

  // A slot stores the offset plus one, and 0 while it is empty.
  static double stored_in(const int32_t* slot) {
    double stored;
    std::memcpy(&stored, slot + DIGEST_WORDS, sizeof(stored));
    return stored;
  }

  KeyDigest with_rows(KeyDigest digest, size_t first_place, const uint8_t* bytes, size_t count) const {
    for (size_t index = 0; index < count; index++) {
      const KeyDigest row = digest_in(tables_ + (((first_place + index) << 8) | bytes[index]) * DIGEST_WORDS);
      digest.low ^= row.low;
      digest.high ^= row.high;
    }
    return digest;
  }

  // This computes in doubles, so that it rounds as JavaScript does.
  size_t home_of(const KeyDigest& digest) const {
    return static_cast<size_t>(static_cast<uint32_t>(digest.low) * 0x1p-32 * static_cast<double>(slot_count_));
  }

  int32_t* find(const KeyDigest& digest) const {
    for (size_t index = home_of(digest);; index = index + 1 == slot_count_ ? 0 : index + 1) {
      int32_t* const slot = slots_ + index * MAP_SLOT_WORDS;
      if (stored_in(slot) == 0 || digest_in(slot) == digest) return slot;
    }
  }

  const int32_t* tables_;
  int32_t* slots_;
  size_t slot_count_;
};

}  // namespace millrace
