// The sources of tls/, compiled as one unit: see "Build and test" in README.md.
#include "tls/handshake_thread.cc"
#include "tls/handshaker.cc"
#include "tls/openssl.cc"
#include "tls/tls_context.cc"
#include "tls/tls_stream.cc"
