// The certificates and rules of one side of TLS connections: `TlsOptions` of src/base/native/tls-contract.ts as OpenSSL
// needs it.
#pragma once

#include <napi.h>

#include <memory>
#include <string>

#include "tls/openssl.h"

namespace millrace {

/** Any thread may use it. A connection keeps its context alive, so a renewal leaves open connections alone. */
using TlsContext = std::shared_ptr<SslContext>;

/** Returns null if OpenSSL rejects the options, and sets `error` to the reason. */
TlsContext create_tls_context(const Napi::Object& options, std::string& error);

}  // namespace millrace
