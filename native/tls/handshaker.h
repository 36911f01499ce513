// The border to JavaScript of TLS handshakes, and of the notes that travel with connections. See
// src/base/native/tls-contract.ts.
#pragma once

#include <napi.h>

namespace millrace {

void register_handshaker(Napi::Env env, Napi::Object exports);

}  // namespace millrace
