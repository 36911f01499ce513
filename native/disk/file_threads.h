// Threads for the file operations of one log directory. Libuv has four for the whole process, which one slow disk can
// occupy. The contract is FileThreads in src/base/native/file-contract.ts.
#pragma once

#include <napi.h>

namespace millrace {

void register_file_threads(Napi::Env env, Napi::Object exports);

}  // namespace millrace
