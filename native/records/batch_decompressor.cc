#include "records/batch_decompressor.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <memory>

#include "arena.h"
#include "border.h"
#include "clock.h"
#include "raised_count.h"
#include "records/batch.h"
#include "thread.h"

namespace millrace {

/**
 * While more batches wait, the doorbell rings no more often than this. A tick for each batch would cost as much as
 * decompressing it.
 */
static constexpr uint64_t RING_EVERY_NS = 200'000;

struct BatchPlace {
  const uint8_t* arena;
  size_t from;
  size_t to;
  /** The bits of KEY_HASH_MASK and RUN_SCHEMA_IDS. */
  int32_t flags;
};

// The thread, which the first batch starts, and the state that it shares with its owner.
//
// Ownership: `places_[n % DECOMPRESSOR_SLOTS]` and the same rows of both tables belong to the thread from when
//            `submitted_` has passed n until DECOMPRESSOR_DONE has, and otherwise to the owner. At most
//            DECOMPRESSOR_SLOTS are in flight.
// Doorbell:  it rings at most once for each poll of the owner, which clears DECOMPRESSOR_RUNG before it polls.
class DecompressorThread {
 public:
  DecompressorThread(int32_t* progress, int32_t* results, int32_t* rows, int doorbell, size_t decompressed_bytes_max)
      : progress_(progress), results_(results), rows_(rows), doorbell_(doorbell) {
    decompression_.bytes_max = decompressed_bytes_max;
    decompression_.rejects_longer = true;
  }
  ~DecompressorThread() {
    if (doorbell_ >= 0) ::close(doorbell_);
  }

  /** Returns an errno, or 0. */
  int submit(const BatchPlace& place) {
    if (!is_running_) {
      const int error = pthread_create(&thread_, nullptr, run, this);
      if (error != 0) return error;
      is_running_ = true;
    }
    places_[submitted_.own() % DECOMPRESSOR_SLOTS] = place;
    submitted_.raise();
    return 0;
  }

  /** Ends the thread after its current batch. */
  void finish() {
    if (!is_running_) return;
    is_ending_.store(true, std::memory_order_relaxed);
    submitted_.raise();
    pthread_join(thread_, nullptr);
    is_running_ = false;
  }

 private:
  static void* run(void* self) {
    begin_helper_thread("millrace-open");
    static_cast<DecompressorThread*>(self)->decompress_all();
    return nullptr;
  }

  void decompress_all() {
    std::atomic_ref<int32_t>(progress_[DECOMPRESSOR_THREAD_ID]).store(static_cast<int32_t>(syscall(SYS_gettid)));
    uint64_t rung_ns = 0;
    for (uint32_t at = 0;; at++) {
      submitted_.wait_beyond(at);
      if (is_ending_.load(std::memory_order_relaxed)) return;
      const uint32_t slot = at % DECOMPRESSOR_SLOTS;
      const BatchPlace& place = places_[slot];
      BatchRows row{rows_ + slot * BATCH_WORDS, 0, 1};
      validate_run(place.arena, place.from, place.to, 1 | RUN_DECOMPRESS | place.flags, decompression_, row,
                   results_ + slot * RUN_RESULT_WORDS);
      std::atomic_ref<int32_t>(progress_[DECOMPRESSOR_DONE]).store(static_cast<int32_t>(at + 1));
      const uint64_t done_ns = now_ns();
      if (submitted_.seen() != at + 1 && done_ns - rung_ns < RING_EVERY_NS) continue;
      rung_ns = done_ns;
      if (std::atomic_ref<int32_t>(progress_[DECOMPRESSOR_RUNG]).exchange(1) == 0) ring();
    }
  }

  // An eventfd that is too full to take the count has rung already.
  void ring() {
    const uint64_t one = 1;
    while (::write(doorbell_, &one, sizeof(one)) < 0 && errno == EINTR) {
    }
  }

  int32_t* const progress_;
  int32_t* const results_;
  int32_t* const rows_;
  const int doorbell_;
  Decompression decompression_;
  std::array<BatchPlace, DECOMPRESSOR_SLOTS> places_{};
  pthread_t thread_{};
  bool is_running_ = false;
  std::atomic<bool> is_ending_{false};
  alignas(64) RaisedCount submitted_;
};

// new BatchDecompressor(arenas: readonly Uint8Array[], tables: DecompressorTables, doorbell: number,
// decompressedBytesMax: number)
//
// It holds a reference to itself until it is closed, so that memory that the thread reads is never collected. If the
// environment ends first (worker.terminate, process.exit), the thread ends after its current batch.
class BatchDecompressor : public Napi::ObjectWrap<BatchDecompressor> {
 public:
  explicit BatchDecompressor(const Napi::CallbackInfo& info) : Napi::ObjectWrap<BatchDecompressor>(info) {
    if (is_terminating(*this)) return;
    const Napi::Env env = info.Env();
    const Napi::Value tables = info[1];
    Words<int32_t> progress, results, rows;
    if (tables.IsObject()) {
      const Napi::Object table = tables.As<Napi::Object>();
      progress = int32_words(env, table.Get("progress"));
      results = int32_words(env, table.Get("results"));
      rows = int32_words(env, table.Get("rows"));
    }
    int32_t doorbell;
    uint32_t decompressed_bytes_max;
    if (!arenas_.hold(env, info[0]) || progress.length < DECOMPRESSOR_WORDS || results.length < DECOMPRESSOR_SLOTS * RUN_RESULT_WORDS ||
        rows.length < DECOMPRESSOR_SLOTS * BATCH_WORDS || napi_get_value_int32(env, info[2], &doorbell) != napi_ok ||
        napi_get_value_uint32(env, info[3], &decompressed_bytes_max) != napi_ok) {
      Napi::TypeError::New(env, "new BatchDecompressor(arenas: Uint8Array[], tables, doorbell, decompressedBytesMax)")
          .ThrowAsJavaScriptException();
      return;
    }
    // The file descriptor is duplicated, so that the reactor may close first.
    const int own_doorbell = fcntl(doorbell, F_DUPFD_CLOEXEC, 0);
    if (own_doorbell < 0) {
      throw_system_error(env, "fcntl", errno);
      return;
    }
    thread_ = std::make_unique<DecompressorThread>(progress.data, results.data, rows.data, own_doorbell, decompressed_bytes_max);
    tables_ = Napi::Persistent(tables.As<Napi::Object>());
    napi_add_env_cleanup_hook(env, end_with_environment, thread_.get());
    Ref();
  }

  static void define(Napi::Env env, Napi::Object exports) {
    exports.Set("BatchDecompressor", DefineClass(env, "BatchDecompressor",
                                           {
                                               InstanceMethod<&BatchDecompressor::submit>("submit"),
                                               InstanceMethod<&BatchDecompressor::close>("close"),
                                           }));
  }

 private:
  static void end_with_environment(void* thread) { static_cast<DecompressorThread*>(thread)->finish(); }

  // submit(arena: number, offset: number, length: number, runFlags: number): void
  Napi::Value submit(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    uint32_t arena, offset, length, run_flags;
    if (thread_ == nullptr || napi_get_value_uint32(env, info[0], &arena) != napi_ok ||
        napi_get_value_uint32(env, info[1], &offset) != napi_ok || napi_get_value_uint32(env, info[2], &length) != napi_ok ||
        napi_get_value_uint32(env, info[3], &run_flags) != napi_ok) {
      return throw_range_error(env, "submit(arena, offset, length, runFlags), before close");
    }
    const Span* const span = arenas_.find(arena);
    if (span == nullptr || !span->holds(offset, length)) return throw_range_error(env, "submit: a batch outside of its arena");
    const int32_t flags = static_cast<int32_t>(run_flags) & (KEY_HASH_MASK | RUN_SCHEMA_IDS);
    const int error = thread_->submit({span->data, offset, size_t{offset} + length, flags});
    if (error != 0) throw_system_error(env, "pthread_create", error);
    return env.Undefined();
  }

  // close(): void
  Napi::Value close(const Napi::CallbackInfo& info) {
    if (thread_ == nullptr) return info.Env().Undefined();
    napi_remove_env_cleanup_hook(info.Env(), end_with_environment, thread_.get());
    thread_->finish();
    thread_.reset();
    arenas_.release();
    tables_.Reset();
    Unref();
    return info.Env().Undefined();
  }

  ArenaTable arenas_;
  Napi::ObjectReference tables_;
  std::unique_ptr<DecompressorThread> thread_;
};

void register_batch_decompressor(Napi::Env env, Napi::Object exports) {
  BatchDecompressor::define(env, exports);
  export_constants(exports, {
    {"DECOMPRESSOR_SLOTS", DECOMPRESSOR_SLOTS},
    {"DECOMPRESSOR_DONE", DECOMPRESSOR_DONE},
    {"DECOMPRESSOR_RUNG", DECOMPRESSOR_RUNG},
    {"DECOMPRESSOR_THREAD_ID", DECOMPRESSOR_THREAD_ID},
    {"DECOMPRESSOR_WORDS", DECOMPRESSOR_WORDS},
  });
}

}  // namespace millrace
