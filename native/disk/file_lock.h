// A file lock that an open file description holds. It conflicts with the lock that Kafka's brokers take on their
// directories. A lease tells whether anything else has a file open.
#pragma once

#include <napi.h>

namespace millrace {

void register_file_lock(Napi::Env env, Napi::Object exports);

}  // namespace millrace
