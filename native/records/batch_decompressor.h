// A thread that validates batches whose records take long to decompress.
#pragma once

#include <napi.h>

#include <cstdint>

namespace millrace {

/** The number of batches that one decompressor holds at a time, and so of rows in its tables. */
inline constexpr int32_t DECOMPRESSOR_SLOTS = 256;

/** Words of a decompressor's progress. */
inline constexpr int32_t DECOMPRESSOR_DONE = 0;
inline constexpr int32_t DECOMPRESSOR_RUNG = 1;
inline constexpr int32_t DECOMPRESSOR_THREAD_ID = 2;
inline constexpr int32_t DECOMPRESSOR_WORDS = 3;

void register_batch_decompressor(Napi::Env env, Napi::Object exports);

}  // namespace millrace
