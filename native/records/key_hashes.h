// Hashes the keys of a batch as the partitioners of Kafka's clients do. Pure. src/base/model/key-hashes.ts has the same
// functions, and explains the summary.
#pragma once

#include <cstddef>
#include <cstdint>

namespace millrace {

enum class KeyHash : int32_t { NONE = 0, MURMUR2 = 1, CRC32 = 2, FNV1A = 3 };

/** The hash of every key so far is `first` plus or minus a multiple of `stride`. */
struct KeySpread {
  bool has_key = false;
  uint32_t first = 0;
  uint32_t stride = 0;

  void add(KeyHash hash, const uint8_t* key, size_t length);
};

}  // namespace millrace
