// The module table. It is initialized once per environment (the main thread and every worker), so no file may keep
// JavaScript state in a global.
#include <napi.h>

#include "disk/disk_queue.h"
#include "disk/disk_ring.h"
#include "disk/file_cache.h"
#include "disk/file_lock.h"
#include "disk/file_scan.h"
#include "disk/file_threads.h"
#include "memory.h"
#include "net/acceptor.h"
#include "net/names.h"
#include "net/reactor.h"
#include "records/batch.h"
#include "records/batch_decompressor.h"
#include "records/crc32c.h"
#include "records/sieve.h"
#include "thread.h"
#include "tls/handshaker.h"

static Napi::Object init(Napi::Env env, Napi::Object exports) {
  exports.Set("constants", Napi::Object::New(env));
  millrace::register_crc32c(env, exports);
  millrace::register_batch(env, exports);
  millrace::register_batch_decompressor(env, exports);
  millrace::register_sieve(env, exports);
  millrace::register_disk_queue(env, exports);
  millrace::register_disk_ring(env, exports);
  millrace::register_acceptor(env, exports);
  millrace::register_reactor(env, exports);
  millrace::register_handshaker(env, exports);
  millrace::register_thread(env, exports);
  millrace::register_memory(env, exports);
  millrace::register_file_cache(env, exports);
  millrace::register_file_lock(env, exports);
  millrace::register_file_scan(env, exports);
  millrace::register_file_threads(env, exports);
  millrace::register_names(env, exports);
  return exports;
}

NODE_API_MODULE(millrace, init)
