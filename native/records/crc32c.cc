#include "records/crc32c.h"

#include <array>
#include <bit>
#include <cstring>

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <arm_neon.h>
#include <asm/hwcap.h>
#include <sys/auxv.h>
#endif

static_assert(std::endian::native == std::endian::little, "words are loaded as they lie");

namespace millrace {

// Polynomials are reflected: bit 31 is the coefficient of x^0.
static constexpr uint32_t POLYNOMIAL = 0x82f63b78;

static constexpr uint32_t times_x(uint32_t value) { return (value >> 1) ^ (value & 1 ? POLYNOMIAL : 0); }

static inline uint64_t load64(const uint8_t* data) {
  uint64_t word;
  std::memcpy(&word, data, sizeof(word));
  return word;
}

// ---------------------------------------------------------------------------------------------------------------
// By tables, eight bytes a step.

using Tables = std::array<std::array<uint32_t, 256>, 8>;

// tables[k][b]: what byte b does to the checksum when k more bytes follow it.
static constexpr Tables make_tables() {
  Tables tables{};
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t value = byte;
    for (int bit = 0; bit < 8; bit++) value = times_x(value);
    tables[0][byte] = value;
  }
  for (uint32_t byte = 0; byte < 256; byte++) {
    for (size_t k = 1; k < 8; k++) {
      const uint32_t before = tables[k - 1][byte];
      tables[k][byte] = (before >> 8) ^ tables[0][before & 0xff];
    }
  }
  return tables;
}

static constexpr Tables TABLES = make_tables();

uint32_t crc32c_software(uint32_t seed, const uint8_t* data, size_t length) {
  uint32_t crc = ~seed;
  for (; length >= 8; data += 8, length -= 8) {
    const uint64_t word = load64(data) ^ crc;
    crc = 0;
    for (int k = 0; k < 8; k++) crc ^= TABLES[7 - k][(word >> (8 * k)) & 0xff];
  }
  for (; length > 0; data++, length--) crc = (crc >> 8) ^ TABLES[0][(crc ^ *data) & 0xff];
  return ~crc;
}

// ---------------------------------------------------------------------------------------------------------------
// By the CPU: four lanes of 16 bytes, each folded onto the 16 bytes that lie 64 further on by carry-less
// multiplication. The CRC-32C instruction sums the rest. (That instruction alone, over three stripes at once, was
// slower: 5.7 against 9.6 GB/s on a Zen core that issues it only every third cycle. Where it issues each cycle, both
// take 8 bytes a cycle.)

#if defined(__x86_64__)

#define WITH_INSTRUCTIONS __attribute__((target("sse4.2,crc32,pclmul")))
using Lane = __m128i;

// This queries the CPU directly, because __builtin_cpu_supports() uses the compiler's library, and Zig's always says
// no.
static bool has_instructions() {
  constexpr unsigned NEEDED = bit_SSE4_2 | bit_PCLMUL;
  unsigned eax, ebx, ecx, edx;
  return __get_cpuid(1, &eax, &ebx, &ecx, &edx) != 0 && (ecx & NEEDED) == NEEDED;
}

WITH_INSTRUCTIONS static inline Lane load_lane(const uint8_t* data) {
  return _mm_loadu_si128(reinterpret_cast<const Lane*>(data));
}
WITH_INSTRUCTIONS static inline Lane make_lane(uint64_t low, uint64_t high) {
  return _mm_set_epi64x(static_cast<int64_t>(high), static_cast<int64_t>(low));
}
WITH_INSTRUCTIONS static inline uint64_t low_half(Lane lane) { return static_cast<uint64_t>(_mm_cvtsi128_si64(lane)); }
WITH_INSTRUCTIONS static inline uint64_t high_half(Lane lane) { return static_cast<uint64_t>(_mm_extract_epi64(lane, 1)); }
WITH_INSTRUCTIONS static inline Lane add(Lane a, Lane b) { return _mm_xor_si128(a, b); }
WITH_INSTRUCTIONS static inline Lane multiply_halves(Lane a, Lane b) {
  return add(_mm_clmulepi64_si128(a, b, 0x00), _mm_clmulepi64_si128(a, b, 0x11));
}
WITH_INSTRUCTIONS static inline uint32_t sum8(uint32_t crc, uint64_t word) {
  return static_cast<uint32_t>(_mm_crc32_u64(crc, word));
}
WITH_INSTRUCTIONS static inline uint32_t sum1(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }

#elif defined(__aarch64__)

#define WITH_INSTRUCTIONS __attribute__((target("+crc+crypto")))
using Lane = uint64x2_t;

static bool has_instructions() {
  constexpr unsigned long NEEDED = HWCAP_CRC32 | HWCAP_PMULL;
  return (getauxval(AT_HWCAP) & NEEDED) == NEEDED;
}

WITH_INSTRUCTIONS static inline Lane load_lane(const uint8_t* data) { return vreinterpretq_u64_u8(vld1q_u8(data)); }
WITH_INSTRUCTIONS static inline Lane make_lane(uint64_t low, uint64_t high) {
  return vcombine_u64(vcreate_u64(low), vcreate_u64(high));
}
WITH_INSTRUCTIONS static inline uint64_t low_half(Lane lane) { return vgetq_lane_u64(lane, 0); }
WITH_INSTRUCTIONS static inline uint64_t high_half(Lane lane) { return vgetq_lane_u64(lane, 1); }
WITH_INSTRUCTIONS static inline Lane add(Lane a, Lane b) { return veorq_u64(a, b); }
WITH_INSTRUCTIONS static inline Lane multiply_halves(Lane a, Lane b) {
  const poly128_t low = vmull_p64(low_half(a), low_half(b));
  const poly128_t high = vmull_p64(high_half(a), high_half(b));
  return add(vreinterpretq_u64_p128(low), vreinterpretq_u64_p128(high));
}
WITH_INSTRUCTIONS static inline uint32_t sum8(uint32_t crc, uint64_t word) { return __crc32cd(crc, word); }
WITH_INSTRUCTIONS static inline uint32_t sum1(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }

#endif

#if defined(WITH_INSTRUCTIONS)

static constexpr size_t LANE = 16;
static constexpr size_t STEP = LANE * 4;
// A tick's batches have left the core's cache when they are checked. Asking for them this far ahead took a Xeon from
// 5.0 to 7.7 GB/s for batches of 128 KB in memory, and half of it reached 6.6.
static constexpr size_t PREFETCH_BYTES = 2048;

// x^power. The product of a 64-bit and a 32-bit reflected word is 33 bits too high among 128, which is compensated
// here.
static constexpr uint64_t factor(size_t power) {
  uint32_t value = 0x80000000;
  for (size_t at = 33; at < power; at++) value = times_x(value);
  return value;
}

// Folds `lane` forward by `BYTES`. Its low half holds the earlier bytes, and so needs 64 more powers of x.
template <size_t BYTES>
WITH_INSTRUCTIONS static inline Lane fold(Lane lane) {
  static constexpr uint64_t LOW = factor(BYTES * 8 + 64);
  static constexpr uint64_t HIGH = factor(BYTES * 8);
  return multiply_halves(lane, make_lane(LOW, HIGH));
}

WITH_INSTRUCTIONS static uint32_t crc32c_hardware(uint32_t seed, const uint8_t* data, size_t length) {
  uint32_t crc = ~seed;
  if (length >= STEP * 2) {
    Lane lane0 = add(load_lane(data), make_lane(crc, 0));
    Lane lane1 = load_lane(data + LANE);
    Lane lane2 = load_lane(data + LANE * 2);
    Lane lane3 = load_lane(data + LANE * 3);
    for (data += STEP, length -= STEP; length >= STEP; data += STEP, length -= STEP) {
      if (length > PREFETCH_BYTES) __builtin_prefetch(data + PREFETCH_BYTES);
      lane0 = add(fold<STEP>(lane0), load_lane(data));
      lane1 = add(fold<STEP>(lane1), load_lane(data + LANE));
      lane2 = add(fold<STEP>(lane2), load_lane(data + LANE * 2));
      lane3 = add(fold<STEP>(lane3), load_lane(data + LANE * 3));
    }
    lane1 = add(fold<LANE>(lane0), lane1);
    lane2 = add(fold<LANE>(lane1), lane2);
    lane3 = add(fold<LANE>(lane2), lane3);
    crc = sum8(sum8(0, low_half(lane3)), high_half(lane3));
  }
  for (; length >= 8; data += 8, length -= 8) crc = sum8(crc, load64(data));
  for (; length > 0; data++, length--) crc = sum1(crc, *data);
  return ~crc;
}

static const bool HAS_INSTRUCTIONS = has_instructions();

uint32_t crc32c(uint32_t seed, const uint8_t* data, size_t length) {
  return HAS_INSTRUCTIONS ? crc32c_hardware(seed, data, length) : crc32c_software(seed, data, length);
}

#else

uint32_t crc32c(uint32_t seed, const uint8_t* data, size_t length) { return crc32c_software(seed, data, length); }

#endif

// ---------------------------------------------------------------------------------------------------------------

// crc32c(bytes: Uint8Array, offset: number, length: number, seed: number): number
template <uint32_t (*CHECKSUM)(uint32_t, const uint8_t*, size_t)>
static napi_value checksum(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  size_t count = 4;
  napi_get_cb_info(env, info, &count, arguments, nullptr, nullptr);

  void* data = nullptr;
  size_t size = 0;
  napi_typedarray_type type = napi_int8_array;
  int64_t offset = -1;
  int64_t length = -1;
  uint32_t seed = 0;
  const bool understood = count == 4 &&
                          napi_get_typedarray_info(env, arguments[0], &type, &size, &data, nullptr, nullptr) == napi_ok &&
                          type == napi_uint8_array && napi_get_value_int64(env, arguments[1], &offset) == napi_ok &&
                          napi_get_value_int64(env, arguments[2], &length) == napi_ok &&
                          napi_get_value_uint32(env, arguments[3], &seed) == napi_ok;
  if (!understood) {
    napi_throw_type_error(env, nullptr, "crc32c(bytes: Uint8Array, offset, length, seed)");
    return nullptr;
  }
  if (offset < 0 || length < 0 || static_cast<uint64_t>(offset) > size ||
      static_cast<uint64_t>(length) > size - static_cast<uint64_t>(offset)) {
    napi_throw_range_error(env, nullptr, "crc32c: outside of bytes");
    return nullptr;
  }

  napi_value result;
  napi_create_uint32(env, CHECKSUM(seed, static_cast<const uint8_t*>(data) + offset, static_cast<size_t>(length)), &result);
  return result;
}

void register_crc32c(Napi::Env env, Napi::Object exports) {
  napi_value function;
  napi_create_function(env, "crc32c", NAPI_AUTO_LENGTH, checksum<crc32c>, nullptr, &function);
  exports.Set("crc32c", function);
  napi_create_function(env, "crc32cSoftware", NAPI_AUTO_LENGTH, checksum<crc32c_software>, nullptr, &function);
  exports.Set("crc32cSoftware", function);
}

}  // namespace millrace
