// Gives memory back to the kernel after a shard has ended.
#pragma once

#include <malloc.h>
#include <napi.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>

#include "arena.h"

namespace millrace {

// releaseMemory(bytes: Uint8Array): void
inline void release_memory(const Napi::CallbackInfo& info) {
  const Words<uint8_t> bytes = bytes_of(info.Env(), info[0]);
  if (!bytes) {
    Napi::TypeError::New(info.Env(), "releaseMemory(bytes: Uint8Array)").ThrowAsJavaScriptException();
    return;
  }
  // The pages at both ends may be shared with other allocations.
  const uintptr_t page = sysconf(_SC_PAGESIZE);
  const uintptr_t start = reinterpret_cast<uintptr_t>(bytes.data);
  const uintptr_t from = (start + page - 1) & ~(page - 1);
  const uintptr_t to = (start + bytes.length) & ~(page - 1);
  if (from < to) madvise(reinterpret_cast<void*>(from), to - from, MADV_DONTNEED);
#ifdef __GLIBC__
  // This allocator keeps what an ended thread has freed.
  malloc_trim(0);
#endif
}

inline void register_memory(Napi::Env env, Napi::Object exports) {
  exports.Set("releaseMemory", Napi::Function::New(env, release_memory, "releaseMemory"));
}

}  // namespace millrace
