#include "disk/file_lock.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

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

// isAbandoned(descriptor: number): boolean
static Napi::Value is_abandoned(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  int32_t descriptor;
  if (napi_get_value_int32(env, info[0], &descriptor) != napi_ok) return throw_range_error(env, "isAbandoned: a descriptor");
  struct stat file;
  const bool is_unlinked = sysconf(_SC_PAGESIZE) == 4096 && fstat(descriptor, &file) == 0 && file.st_nlink == 0;
  // Only the sole user of a file gets a write lease. Breaking it sends a signal, which must be one that ends no
  // process.
  const bool is_leased = is_unlinked && fcntl(descriptor, F_SETSIG, SIGURG) == 0 && fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0;
  if (is_leased) fcntl(descriptor, F_SETLEASE, F_UNLCK);
  return Napi::Boolean::New(env, is_leased);
}

void register_file_lock(Napi::Env env, Napi::Object exports) {
  exports.Set("isAbandoned", Napi::Function::New(env, is_abandoned, "isAbandoned"));
  exports.Set("lockFile", Napi::Function::New(env, lock_file, "lockFile"));
}

}  // namespace millrace
