// The cleaner's loop over records: maps their keys, and copies those that no later record supersedes.
// src/base/native/sieve-contract.ts has the contract.
#pragma once

#include <napi.h>

namespace millrace {

void register_sieve(Napi::Env env, Napi::Object exports);

}  // namespace millrace
