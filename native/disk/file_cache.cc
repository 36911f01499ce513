#include "disk/file_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>

#include "border.h"
#include "disk/aligned_buffer.h"

namespace millrace {

// evictFile(descriptor: number): void
static Napi::Value evict_file(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  int32_t descriptor;
  if (napi_get_value_int32(env, info[0], &descriptor) != napi_ok) return throw_range_error(env, "evictFile: a descriptor");
  const int error = posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
  if (error != 0) throw_system_error(env, "posix_fadvise", error);
  return env.Undefined();
}

// directUnitOf(descriptor: number): number
//
// It tries reads, because statx tells the unit only from Linux 6.1 on, and only on some file systems.
static Napi::Value direct_unit_of(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  int32_t descriptor;
  if (napi_get_value_int32(env, info[0], &descriptor) != napi_ok) return throw_range_error(env, "directUnitOf: a descriptor");
  const std::unique_ptr<void, decltype(&std::free)> buffer(std::aligned_alloc(UNIT_BYTES_MAX, UNIT_BYTES_MAX), &std::free);
  if (buffer == nullptr) {
    throw_system_error(env, "aligned_alloc", ENOMEM);
    return env.Undefined();
  }
  for (size_t unit = BLOCK_BYTES; unit <= UNIT_BYTES_MAX; unit *= 2) {
    // Any other error is the journal's to report, at its first write.
    if (pread(descriptor, buffer.get(), unit, static_cast<off_t>(unit)) >= 0 || errno != EINVAL) return Napi::Number::New(env, unit);
  }
  return Napi::Number::New(env, 0);
}

void register_file_cache(Napi::Env env, Napi::Object exports) {
  exports.Set("evictFile", Napi::Function::New(env, evict_file, "evictFile"));
  exports.Set("directUnitOf", Napi::Function::New(env, direct_unit_of, "directUnitOf"));
}

}  // namespace millrace
