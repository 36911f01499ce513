// Reads a range of batches from a file on libuv's thread pool, for its CRC-32C and the batch headers. The bytes pass
// through a buffer that stays in the core's cache, and never reach JavaScript.
#pragma once

#include <napi.h>

namespace millrace {

void register_file_scan(Napi::Env env, Napi::Object exports);

}  // namespace millrace
