// A file lock that an open file description holds. It conflicts with the lock that Kafka's brokers take on their
// directories.
#pragma once

#include <napi.h>

namespace millrace {

void register_file_lock(Napi::Env env, Napi::Object exports);

}  // namespace millrace
