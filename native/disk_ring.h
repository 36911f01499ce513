// Small synced writes by io_uring, without a thread between. Owned by the environment and the thread that made it.
#pragma once

#include <napi.h>

#include <cstdint>

namespace millrace {

/** The most that one write takes, whole blocks. */
inline constexpr int32_t RING_BYTES_MAX = 16 << 10;

/** A flag of `DiskRing.submit`, beside those of the queue. */
inline constexpr int32_t DISK_WAIT = 16;
inline constexpr int32_t DISK_QUIET = 128;

// What becomes of a write.
inline constexpr int32_t RING_UNDER_WAY = 0;
inline constexpr int32_t RING_WRITTEN = 1;
inline constexpr int32_t RING_SYNCED = 2;
inline constexpr int32_t RING_REFUSED = 3;

void register_disk_ring(Napi::Env env, Napi::Object exports);

}  // namespace millrace
