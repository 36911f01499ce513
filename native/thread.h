// Sets the calling thread's CPU affinity, wake-up latency and name.
#pragma once

#include <napi.h>

namespace millrace {

/** Every native thread that works for a shard calls this first. */
void begin_helper_thread(const char* name);

/** The same for a thread that mostly waits for disks. */
void begin_disk_thread(const char* name);

void register_thread(Napi::Env env, Napi::Object exports);

}  // namespace millrace
