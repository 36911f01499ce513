// Small fsynced writes through io_uring, without a thread in between. Owned by the environment and the thread that
// created it.
#pragma once

#include <napi.h>

#include <cstdint>

namespace millrace {

/** The size limit of one write, in whole blocks. */
inline constexpr int32_t RING_BYTES_MAX = 16 << 10;

/** Flags of `DiskRing.submit`, beside those of the queue. */
inline constexpr int32_t DISK_WAIT = 16;
inline constexpr int32_t DISK_QUIET = 128;

// The states of a write.
inline constexpr int32_t RING_IN_FLIGHT = 0;
inline constexpr int32_t RING_WRITTEN = 1;
inline constexpr int32_t RING_SYNCED = 2;
inline constexpr int32_t RING_REJECTED = 3;

void register_disk_ring(Napi::Env env, Napi::Object exports);

}  // namespace millrace
