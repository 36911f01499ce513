// Sets the calling thread's CPU affinity, wake-up latency and name.
#pragma once

#include <napi.h>
#include <pthread.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string>

#include "border.h"

namespace millrace {

// Threads inherit the one CPU of a pinned shard. This lets them run wherever the main thread may.
inline void leave_owners_cpu() {
  cpu_set_t set;
  if (sched_getaffinity(getpid(), sizeof(set), &set) == 0) sched_setaffinity(0, sizeof(set), &set);
}

// On a machine without an idle core a woken thread waits for the running one's time slice, about 4 ms of a busy shard.
// A short slice of its own lets it go first (EEVDF, Linux 6.12 and later; no privilege needed, ignored before).
inline void request_early_wakeup() {
  // The kernel's struct sched_attr, which the C library has from glibc 2.41 only.
  struct {
    uint32_t size = 48;
    uint32_t policy = 0;
    uint64_t flags = 0;
    int32_t nice = 0;
    uint32_t priority = 0;
    uint64_t slice_ns = 0;
    uint64_t deadline = 0;
    uint64_t period = 0;
  } attributes;
  static_assert(sizeof(attributes) == 48);
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) != 0) return;
  if (attributes.policy != SCHED_OTHER) return;
  attributes.slice_ns = 100'000;
  syscall(SYS_sched_setattr, 0, &attributes, 0);
}

/** Every native thread that works for a shard calls this first. */
inline void begin_helper_thread(const char* name) {
  pthread_setname_np(pthread_self(), name);
  leave_owners_cpu();
}

/** The same for a thread that mostly waits for disks. */
inline void begin_disk_thread(const char* name) {
  begin_helper_thread(name);
  request_early_wakeup();
}

// pinThread(cpu: number): void
inline Napi::Value pin_thread(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  const double cpu = info.Length() == 1 && info[0].IsNumber() ? info[0].As<Napi::Number>().DoubleValue() : -1;
  if (!(cpu >= 0 && cpu < CPU_SETSIZE)) {
    Napi::RangeError::New(env, "pinThread: a CPU number from 0 to 1023").ThrowAsJavaScriptException();
    return env.Undefined();
  }
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(static_cast<int>(cpu), &set);
  if (sched_setaffinity(0, sizeof(set), &set) != 0) throw_system_error(env, "sched_setaffinity", errno);
  return env.Undefined();
}

// unpinThread(): void
inline void unpin_thread(const Napi::CallbackInfo&) { leave_owners_cpu(); }

// nameThread(name: string): void
inline Napi::Value name_thread(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  const std::string name = info.Length() == 1 && info[0].IsString() ? info[0].As<Napi::String>().Utf8Value() : "";
  // The kernel keeps 15 bytes and a zero.
  if (name.empty() || name.size() > 15) {
    Napi::RangeError::New(env, "nameThread: a name of 1 to 15 bytes").ThrowAsJavaScriptException();
    return env.Undefined();
  }
  pthread_setname_np(pthread_self(), name.c_str());
  return env.Undefined();
}

inline void register_thread(Napi::Env env, Napi::Object exports) {
  exports.Set("pinThread", Napi::Function::New(env, pin_thread, "pinThread"));
  exports.Set("unpinThread", Napi::Function::New(env, unpin_thread, "unpinThread"));
  exports.Set("nameThread", Napi::Function::New(env, name_thread, "nameThread"));
}

}  // namespace millrace
