#include "disk/file_lock.h"

#include <fcntl.h>

#include <cerrno>

#include "border.h"

namespace millrace {

// lockFile(descriptor: number): void
static Napi::Value lock_file(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  if (info.Length() != 1 || !info[0].IsNumber()) return throw_range_error(env, "lockFile: a descriptor");
  const int descriptor = info[0].As<Napi::Number>().Int32Value();
  // The lock belongs to the open file, not the process, so two threads exclude each other too. l_pid must be 0.
  struct flock whole = {};
  whole.l_type = F_WRLCK;
  whole.l_whence = SEEK_SET;
  if (fcntl(descriptor, F_OFD_SETLK, &whole) != 0) throw_system_error(env, "fcntl", errno);
  return env.Undefined();
}

void register_file_lock(Napi::Env env, Napi::Object exports) {
  exports.Set("lockFile", Napi::Function::New(env, lock_file, "lockFile"));
}

}  // namespace millrace
