// A thread that validates batches whose records take long to decompress.
#pragma once

#include <napi.h>

#include <cstdint>

namespace millrace {

/** The number of batches that one opener holds at a time, and so of rows in its tables. */
inline constexpr int32_t OPENER_SLOTS = 256;

/** Words of an opener's progress. */
inline constexpr int32_t OPENER_DONE = 0;
inline constexpr int32_t OPENER_RUNG = 1;
inline constexpr int32_t OPENER_WORDS = 2;

void register_batch_opener(Napi::Env env, Napi::Object exports);

}  // namespace millrace
