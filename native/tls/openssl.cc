#include "tls/openssl.h"

#include <dlfcn.h>

namespace millrace {

constexpr unsigned long VERSION_3 = 0x30000000;

static OpenSsl load() {
  OpenSsl library;
#define MILLRACE_FIND(Result, name, parameters)                                       \
  library.name = reinterpret_cast<Result(*) parameters>(dlsym(RTLD_DEFAULT, #name)); \
  if (library.name == nullptr && library.missing == nullptr) library.missing = #name;
  MILLRACE_OPENSSL_FUNCTIONS(MILLRACE_FIND)
#undef MILLRACE_FIND
  if (library.missing == nullptr && library.OpenSSL_version_num() < VERSION_3) library.missing = "OpenSSL 3";
  return library;
}

const OpenSsl& openssl() {
  static const OpenSsl library = load();
  return library;
}

std::string OpenSsl::take_error() const {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace millrace
