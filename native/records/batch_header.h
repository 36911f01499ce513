// A batch's header on the wire: big-endian, at these offsets from the batch's first byte.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace millrace {

inline constexpr size_t AT_BASE_OFFSET = 0;
inline constexpr size_t AT_LENGTH = 8;
inline constexpr size_t AT_LEADER_EPOCH = 12;
inline constexpr size_t AT_MAGIC = 16;
inline constexpr size_t AT_CRC = 17;
inline constexpr size_t AT_ATTRIBUTES = 21;
inline constexpr size_t AT_LAST_OFFSET_DELTA = 23;
inline constexpr size_t AT_BASE_TIMESTAMP = 27;
inline constexpr size_t AT_MAX_TIMESTAMP = 35;
inline constexpr size_t AT_PRODUCER_ID = 43;
inline constexpr size_t AT_PRODUCER_EPOCH = 51;
inline constexpr size_t AT_BASE_SEQUENCE = 53;
inline constexpr size_t AT_RECORD_COUNT = 57;
inline constexpr size_t HEADER_BYTES = 61;

// The length field counts the bytes after this many.
inline constexpr size_t UNCOUNTED_BYTES = 12;

inline constexpr int32_t COMPRESSION_MASK = 7;
inline constexpr int32_t COMPRESSION_MAX = 4;
inline constexpr int32_t TRANSACTIONAL = 1 << 4;
inline constexpr int32_t CONTROL = 1 << 5;

template <typename Unsigned>
inline Unsigned big_endian(const uint8_t* at) {
  Unsigned value;
  std::memcpy(&value, at, sizeof(value));
  if constexpr (sizeof(value) == 2) return __builtin_bswap16(value);
  if constexpr (sizeof(value) == 4) return __builtin_bswap32(value);
  if constexpr (sizeof(value) == 8) return __builtin_bswap64(value);
}
inline int16_t int16(const uint8_t* at) { return static_cast<int16_t>(big_endian<uint16_t>(at)); }
inline int32_t int32(const uint8_t* at) { return static_cast<int32_t>(big_endian<uint32_t>(at)); }
inline int64_t int64(const uint8_t* at) { return static_cast<int64_t>(big_endian<uint64_t>(at)); }

}  // namespace millrace
