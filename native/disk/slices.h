// Slice tables, in which JavaScript lists the byte ranges of a write.
#pragma once

#include <sys/uio.h>

#include <cmath>
#include <cstdint>
#include <vector>

#include "arena.h"

namespace millrace {

/** One row: arena, offset, length. */
inline constexpr int32_t SLICE_WORDS = 3;

/**
 * Resolves the first `count` rows to memory, without empty ones. Returns their total bytes, or -1 if a row is outside
 * of its arena or the table.
 */
inline int64_t find_slices(const ArenaTable& arenas, const Words<int32_t>& table, uint32_t count,
                           std::vector<iovec>& found) {
  found.clear();
  if (count > table.length / SLICE_WORDS) return -1;
  int64_t total = 0;
  for (uint32_t index = 0; index < count; index++) {
    const int32_t* row = table.data + static_cast<size_t>(index) * SLICE_WORDS;
    const Span* arena = arenas.find(static_cast<uint32_t>(row[0]));
    const size_t offset = static_cast<uint32_t>(row[1]);
    const size_t length = static_cast<uint32_t>(row[2]);
    if (arena == nullptr || !arena->holds(offset, length)) return -1;
    if (length > 0) found.push_back({arena->data + offset, length});
    total += length;
  }
  return total;
}

/** The arguments of `submit(descriptor, position, slices: Int32Array, sliceCount, flags)`. */
struct WriteRequest {
  int32_t descriptor;
  double position;
  Words<int32_t> slices;
  uint32_t slice_count;
  int32_t flags;

  /** Returns false after throwing a TypeError. */
  bool read(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    slices = int32_words(env, info[2]);
    if (slices && napi_get_value_int32(env, info[0], &descriptor) == napi_ok &&
        napi_get_value_double(env, info[1], &position) == napi_ok &&
        napi_get_value_uint32(env, info[3], &slice_count) == napi_ok &&
        napi_get_value_int32(env, info[4], &flags) == napi_ok) {
      return true;
    }
    Napi::TypeError::New(env, "submit(descriptor, position, slices: Int32Array, sliceCount, flags)")
        .ThrowAsJavaScriptException();
    return false;
  }

  /** Whether `position` can be an offset in a file. */
  bool is_position_valid() const {
    constexpr double POSITION_MAX = 9007199254740991.0;
    return position >= 0 && position <= POSITION_MAX && std::trunc(position) == position;
  }
};

}  // namespace millrace
