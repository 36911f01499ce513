// CRC-32C for record batches. It shares no code with the broker, since a checker must not inherit its bugs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

uint32_t crc32c(const uint8_t* bytes, size_t length);

/** The CRC without the inversions at start and end, which makes it linear: crc(a ^ b) = crc(a) ^ raw(b). */
uint32_t crc32c_raw(uint32_t state, const uint8_t* bytes, size_t length);

/**
 * Advances a raw checksum over a fixed number of zero bytes, with four table lookups. So a change of a few bytes in a
 * large batch costs only the checksum of those bytes.
 */
class ZerosAfter {
 public:
  explicit ZerosAfter(size_t zeros);
  uint32_t operator()(uint32_t state) const {
    return tables_[0][state & 255] ^ tables_[1][state >> 8 & 255] ^ tables_[2][state >> 16 & 255] ^
           tables_[3][state >> 24];
  }

 private:
  std::array<std::array<uint32_t, 256>, 4> tables_{};
};
