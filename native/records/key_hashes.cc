#include "records/key_hashes.h"

#include <array>
#include <numeric>

namespace millrace {

static uint32_t murmur2_of_key(const uint8_t* key, size_t length) {
  constexpr uint32_t SEED = 0x9747b28c;
  constexpr uint32_t MULTIPLIER = 0x5bd1e995;
  uint32_t hash = SEED ^ static_cast<uint32_t>(length);
  size_t at = 0;
  for (; at + 4 <= length; at += 4) {
    uint32_t word = uint32_t{key[at]} | uint32_t{key[at + 1]} << 8 | uint32_t{key[at + 2]} << 16 | uint32_t{key[at + 3]} << 24;
    word *= MULTIPLIER;
    word ^= word >> 24;
    hash = (hash * MULTIPLIER) ^ (word * MULTIPLIER);
  }
  if (at < length) {
    for (size_t i = at; i < length; i++) hash ^= uint32_t{key[i]} << (8 * (i - at));
    hash *= MULTIPLIER;
  }
  hash ^= hash >> 13;
  hash *= MULTIPLIER;
  return (hash ^ (hash >> 15)) & 0x7fffffff;
}

// This is the CRC of zlib, whose polynomial differs from that of a batch's CRC-32C.
static constexpr std::array<uint32_t, 256> KEY_CRC_TABLE = [] {
  std::array<uint32_t, 256> table{};
  for (uint32_t byte = 0; byte < table.size(); byte++) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
    table[byte] = crc;
  }
  return table;
}();

static uint32_t crc32_of_key(const uint8_t* key, size_t length) {
  uint32_t crc = UINT32_MAX;
  for (size_t at = 0; at < length; at++) crc = KEY_CRC_TABLE[(crc ^ key[at]) & 0xff] ^ (crc >> 8);
  return ~crc;
}

static uint32_t fnv1a_of_key(const uint8_t* key, size_t length) {
  uint32_t hash = 0x811c9dc5;
  for (size_t at = 0; at < length; at++) hash = (hash ^ key[at]) * 0x01000193;
  return static_cast<int32_t>(hash) < 0 ? 0 - hash : hash;
}

void KeySpread::add(KeyHash hash, const uint8_t* key, size_t length) {
  if (hash == KeyHash::CRC32 && length == 0) return;
  const uint32_t value = hash == KeyHash::MURMUR2 ? murmur2_of_key(key, length)
                         : hash == KeyHash::CRC32 ? crc32_of_key(key, length)
                                                  : fnv1a_of_key(key, length);
  if (!has_key) first = value;
  has_key = true;

  // After a few keys the stride is the number of partitions, and this one division is all that a key costs.
  const uint32_t distance = value > first ? value - first : first - value;
  if (stride == 0 || distance % stride != 0) stride = std::gcd(stride, distance);
}

}  // namespace millrace
