// Host names and their addresses, for all threads of the process.
//
// Node's own look-ups share two threads of libuv's pool, so two names whose name server is silent hold up all others,
// and the exit of the process. Here each look-up has a thread to itself.
#pragma once

#include <napi.h>

namespace millrace {

void register_names(Napi::Env env, Napi::Object exports);

}  // namespace millrace
