// A thread that carries out writes and fsyncs in the order of submission. Owned by the environment that created it.
#pragma once

#include <napi.h>

#include <cstdint>

namespace millrace {

// Words of the progress table, shared memory.
inline constexpr int32_t PROGRESS_WRITTEN = 0;
inline constexpr int32_t PROGRESS_DONE = 1;
inline constexpr int32_t PROGRESS_FAILED = 2;
inline constexpr int32_t PROGRESS_ERRNO = 3;
inline constexpr int32_t PROGRESS_WAITING = 4;
inline constexpr int32_t PROGRESS_PATIENT = 5;
inline constexpr int32_t PROGRESS_MICROS = 6;
inline constexpr int32_t PROGRESS_WORDS = 7;

inline constexpr int32_t DISK_ALIGNED = 1;
inline constexpr int32_t DISK_SYNC = 2;
inline constexpr int32_t DISK_RING_WRITTEN = 4;
inline constexpr int32_t DISK_INLINE = 8;
inline constexpr int32_t DISK_UNCACHED = 32;
inline constexpr int32_t DISK_BACKGROUND = 64;
inline constexpr int32_t DISK_WRITE_BACK = 256;
inline constexpr int32_t DISK_EVICT = 512;
inline constexpr int32_t DISK_CORKED = 1024;

void register_disk_queue(Napi::Env env, Napi::Object exports);

}  // namespace millrace
