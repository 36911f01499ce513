#include "disk/disk_queue.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "arena.h"
#include "border.h"
#include "clock.h"
#include "disk/aligned_buffer.h"
#include "disk/file_writes.h"
#include "disk/slices.h"
#include "disk/sync_group.h"
#include "raised_count.h"
#include "thread.h"

namespace millrace {

static constexpr uint32_t TICKETS_MAX = 64;
static constexpr size_t SLICES_USUAL = 64;
/** The size limit of an inline write, which the submitting thread does itself. */
static constexpr int64_t INLINE_BYTES_MAX = 16 << 10;
/**
 * If an inline write takes longer than this, the next ones go to the thread, for INLINE_BACKOFF times as long as it
 * took.
 */
static constexpr uint64_t INLINE_NS_MAX = 500'000;
static constexpr uint64_t INLINE_BACKOFF = 200;
/** While more tasks wait, background ones ring the doorbell no more often than this. */
static constexpr uint64_t BACKGROUND_NS = 1'000'000;
/** A group of background fsyncs is smaller, because acknowledgements wait behind what it writes. */
static constexpr uint32_t BACKGROUND_SYNCS_MAX = 16;
static_assert(TICKETS_MAX <= SyncGroup::FILES_MAX);

/** The work of one ticket. The slices are a copy, but the bytes that they point to are the owner's. */
struct Task {
  int32_t ticket = 0;
  int descriptor = -1;
  int32_t flags = 0;
  /** The errno of an inline write that failed, for the thread to report. */
  int error = 0;
  off_t position = 0;
  off_t bytes = 0;
  std::vector<iovec> slices;
};

/**
 * The rounds of one owner's queues take turns at the disk, and only fill the page cache until then. A flush also waits
 * for the bytes of a later round. So overlapping rounds would end together, and leave the disk idle while their
 * producers respond. Shards do not share turns: that is slower than the kernel's own merging of their flushes.
 */
static std::shared_ptr<std::mutex> turns_of_owner() {
  thread_local const auto turns = std::make_shared<std::mutex>();
  return turns;
}

// The thread, which the first task starts, and the state that it shares with its owner.
//
// Ownership: `tasks_[n % SLOTS]` belongs to the owner until `submitted_` has passed n, then to the thread until
//            `completed_` has passed n. Both counters only grow (and wrap); each has one writer.
// Progress:  published in this order: written, micros, done; errno, failed; then the doorbell.
class DiskThread {
 public:
  DiskThread(int32_t* progress, int doorbell, size_t aligned_bytes_max)
      : progress_(progress), doorbell_(doorbell), aligned_(aligned_bytes_max) {
    for (Task& task : tasks_) task.slices.reserve(SLICES_USUAL);
  }
  ~DiskThread() {
    if (doorbell_ >= 0) ::close(doorbell_);
  }

  bool has_memory() const { return aligned_.is_allocated(); }
  size_t aligned_bytes_max() const { return aligned_.bytes_max(); }

  /** Starts the thread if it is not running yet. Returns an errno, or 0. */
  int start() {
    if (is_running_) return 0;
    const int error = pthread_create(&thread_, nullptr, run, this);
    is_running_ = error == 0;
    return error;
  }

  /** The task to fill in and then to `submit`; null while 64 are in flight. */
  Task* next_task() {
    const uint32_t submitted = submitted_.own();
    if (submitted - completed_.load(std::memory_order_acquire) >= TICKETS_MAX) return nullptr;
    return &tasks_[submitted % SLOTS];
  }

  int32_t submit(Task* task) {
    task->ticket = take_ticket();
    submitted_.raise_quietly();
    if ((task->flags & DISK_CORKED) == 0) uncork();
    return task->ticket;
  }

  void uncork() { submitted_.wake(); }

  /**
   * Writes the task in the owner's thread. Returns 0 if it must be submitted after all: others are in flight, the last
   * inline write was slow, or the write was short and must be repeated.
   */
  int32_t write_inline(Task& task, int64_t total) {
    const bool is_idle = submitted_.own() == completed_.load(std::memory_order_acquire);
    if (!is_idle || task.slices.size() > IOV_MAX) return 0;
    const uint64_t begun_ns = now_ns();
    if (begun_ns < inline_from_ns_) return 0;
    const ssize_t written = pwritev(task.descriptor, task.slices.data(), static_cast<int>(task.slices.size()), task.position);
    if (written < 0 && errno != EINTR && errno != ENOSPC && errno != EDQUOT) task.error = errno;
    const uint64_t ended_ns = now_ns();
    if (ended_ns - begun_ns > INLINE_NS_MAX) inline_from_ns_ = ended_ns + INLINE_BACKOFF * (ended_ns - begun_ns);
    if (written != total) return 0;
    const int32_t ticket = take_ticket();
    publish(PROGRESS_WRITTEN, ticket);
    publish(PROGRESS_DONE, ticket);
    return ticket;
  }

  /** Ends the thread: after all submitted tasks, or without `drain` after the current one. */
  void finish(bool drain) {
    if (!is_running_) return;
    if (!drain) is_abandoned_.store(true, std::memory_order_relaxed);
    tasks_[submitted_.own() % SLOTS].ticket = LAST;
    submitted_.raise();
    pthread_join(thread_, nullptr);
    is_running_ = false;
  }

 private:
  // There are more slots than tickets, so that one is always free for the task that ends the thread.
  static constexpr uint32_t SLOTS = TICKETS_MAX * 2;
  static constexpr int32_t LAST = 0;

  int32_t take_ticket() {
    const int32_t ticket = next_ticket_;
    next_ticket_ = next_ticket_ == INT32_MAX ? 1 : next_ticket_ + 1;
    return ticket;
  }

  static void* run(void* self) {
    begin_disk_thread("millrace-disk");
    static_cast<DiskThread*>(self)->carry_out_all();
    return nullptr;
  }

  void carry_out_all() {
    for (uint32_t at = 0;;) {
      submitted_.wait_beyond(at);
      const Task& task = tasks_[at % SLOTS];
      if (task.ticket == LAST || is_abandoned_.load(std::memory_order_relaxed)) return;
      const bool is_awaited = (task.flags & DISK_BACKGROUND) == 0;
      if (!carry_out_group(at)) return;
      if (is_awaited || !is_background(at) || now_ns() - rung_ns_ >= BACKGROUND_NS) ring();
    }
  }

  /** Whether the task of this number is submitted, and in the background. */
  bool is_background(uint32_t at) const {
    const Task& task = tasks_[at % SLOTS];
    return submitted_.seen() != at && task.ticket != LAST && (task.flags & DISK_BACKGROUND) != 0;
  }

  /** Whether the task `next` is submitted, and shares the fsyncs of the group that begins with the task `first`. */
  bool joins(uint32_t first, uint32_t next) const {
    constexpr int32_t KIND = DISK_SYNC | DISK_BACKGROUND;
    const int32_t kind = tasks_[first % SLOTS].flags & KIND;
    if ((kind & DISK_SYNC) == 0 || (kind == KIND && next - first == BACKGROUND_SYNCS_MAX)) return false;
    const Task& task = tasks_[next % SLOTS];
    if (submitted_.seen() == next || task.ticket == LAST || (task.flags & KIND) != kind) return false;
    // The group's other files would gather dirty pages while this one goes in steps.
    return !goes_in_steps(task);
  }

  static bool goes_in_steps(const Task& task) { return task.slices.empty() && (task.flags & DISK_WRITE_BACK) != 0; }

  /** Carries out the task `at` and those that join it, and advances `at` past them. Returns false after a failure. */
  bool carry_out_group(uint32_t& at) {
    const uint32_t first = at;
    const bool takes_turn = (tasks_[first % SLOTS].flags & DISK_CORKED) != 0;
    const uint64_t begun_ns = now_ns();
    uint32_t written_back = first;
    int write_error = 0;
    for (bool has_next = true; has_next;) {
      Task& task = tasks_[at % SLOTS];
      write_error = write(task);
      if (write_error != 0) break;
      if ((task.flags & DISK_SYNC) != 0) syncs_.add(task.descriptor);
      has_next = joins(first, ++at);
      if (takes_turn && !turn_.owns_lock()) {
        if (!has_next) turn_.lock();
        else if (!turn_.try_lock()) continue;
      }
      // A lone task leaves the write-back to its fsync.
      if (!has_next && at - first == 1) break;
      while (written_back != at) begin_write_back(tasks_[written_back++ % SLOTS].descriptor);
    }
    const int sync_error = syncs_.sync();
    if (turn_.owns_lock()) turn_.unlock();
    if (sync_error != 0) return fail(tasks_[first % SLOTS], sync_error);
    for (uint32_t each = first; each != at; each++) {
      const Task& task = tasks_[each % SLOTS];
      if ((task.flags & DISK_EVICT) != 0) evict_written(task.descriptor, task.position, task.bytes);
    }
    if (at != first) {
      publish(PROGRESS_MICROS, static_cast<int32_t>(std::min<uint64_t>((now_ns() - begun_ns) / 1000, INT32_MAX)));
      publish(PROGRESS_DONE, tasks_[(at - 1) % SLOTS].ticket);
      completed_.store(at, std::memory_order_release);
    }
    return write_error == 0 || fail(tasks_[at % SLOTS], write_error);
  }

  /** Returns an errno, or 0. */
  int write(Task& task) {
    if (task.error != 0) return task.error;
    if (goes_in_steps(task)) write_back_in_steps(task.descriptor);
    if (!task.slices.empty()) {
      if ((task.flags & DISK_ALIGNED) != 0) aligned_.gather(task.slices);
      const WaitsForRoom waits = [this] { return waits_for_room(); };
      const int error = (task.flags & DISK_UNCACHED) != 0
                            ? write_uncached(task.descriptor, task.position, task.slices, aligned_, waits)
                            : write_slices(task.descriptor, task.position, task.slices, waits);
      if (error != 0) return error;
      if (is_waiting_) publish_waiting(false);
      if ((task.flags & DISK_WRITE_BACK) != 0) write_back(task.descriptor);
    }
    publish(PROGRESS_WRITTEN, task.ticket);
    if ((task.flags & DISK_SYNC) != 0 && (task.flags & DISK_RING_WRITTEN) != 0) ring();
    return 0;
  }

  /** Sleeps before a retry on a full disk. Returns false if the owner wants the write to fail instead. */
  bool waits_for_room() {
    const bool is_patient = std::atomic_ref<int32_t>(progress_[PROGRESS_PATIENT]).load() != 0;
    if (!is_patient || is_abandoned_.load(std::memory_order_relaxed)) return false;
    if (!is_waiting_) publish_waiting(true);
    if (turn_.owns_lock()) turn_.unlock();
    usleep(ROOM_WAIT_MICROS);
    return true;
  }

  void publish_waiting(bool is_waiting) {
    is_waiting_ = is_waiting;
    publish(PROGRESS_WAITING, is_waiting ? 1 : 0);
    ring();
  }

  bool fail(const Task& task, int error) {
    publish(PROGRESS_ERRNO, error);
    publish(PROGRESS_FAILED, task.ticket);
    ring();
    return false;
  }

  void publish(int32_t word, int32_t value) { std::atomic_ref<int32_t>(progress_[word]).store(value); }

  // An eventfd that is too full to take the count has rung already.
  void ring() {
    if (doorbell_ < 0) return;
    rung_ns_ = now_ns();
    const uint64_t one = 1;
    while (::write(doorbell_, &one, sizeof(one)) < 0 && errno == EINTR) {
    }
  }

  static constexpr useconds_t ROOM_WAIT_MICROS = 20'000;

  int32_t* const progress_;
  const int doorbell_;
  /** Only the thread uses these. */
  bool is_waiting_ = false;
  uint64_t rung_ns_ = 0;
  SyncGroup syncs_;
  const std::shared_ptr<std::mutex> turns_ = turns_of_owner();
  std::unique_lock<std::mutex> turn_{*turns_, std::defer_lock};
  AlignedBuffer aligned_;
  std::array<Task, SLOTS> tasks_;
  pthread_t thread_{};
  bool is_running_ = false;
  int32_t next_ticket_ = 1;
  /** The time from which inline writes are allowed again. */
  uint64_t inline_from_ns_ = 0;
  std::atomic<bool> is_abandoned_{false};
  alignas(64) RaisedCount submitted_;
  alignas(64) std::atomic<uint32_t> completed_{0};
};

// ---------------------------------------------------------------------------------------------------------------

// new DiskQueue(arenas: readonly Uint8Array[], progress: Int32Array, doorbell: number, alignedBytesMax: number)
//
// It holds a reference to itself until it is closed, so that memory that the thread reads is never collected. If the
// environment ends first (worker.terminate, process.exit), the thread ends after its current write or fsync, and the
// queued tasks are dropped, as in a crash.
class DiskQueue : public Napi::ObjectWrap<DiskQueue> {
 public:
  explicit DiskQueue(const Napi::CallbackInfo& info) : Napi::ObjectWrap<DiskQueue>(info) {
    if (is_terminating(*this)) return;
    const Napi::Env env = info.Env();
    const Words<int32_t> progress = int32_words(env, info[1]);
    int32_t doorbell;
    int64_t aligned_bytes_max;
    if (!arenas_.hold(env, info[0]) || progress.length < static_cast<size_t>(PROGRESS_WORDS) ||
        napi_get_value_int32(env, info[2], &doorbell) != napi_ok ||
        napi_get_value_int64(env, info[3], &aligned_bytes_max) != napi_ok) {
      Napi::TypeError::New(env, "new DiskQueue(arenas: Uint8Array[], progress: Int32Array, doorbell, alignedBytesMax)")
          .ThrowAsJavaScriptException();
      return;
    }
    if (aligned_bytes_max < 0 || aligned_bytes_max > ALIGNED_BYTES_LIMIT) {
      Napi::RangeError::New(env, "DiskQueue: alignedBytesMax from 0 to 2^30").ThrowAsJavaScriptException();
      return;
    }
    // The file descriptor is duplicated, so that the reactor may close before the queue.
    const int own_doorbell = doorbell < 0 ? -1 : fcntl(doorbell, F_DUPFD_CLOEXEC, 0);
    if (doorbell >= 0 && own_doorbell < 0) {
      throw_system_error(env, "fcntl", errno);
      return;
    }
    thread_ = std::make_unique<DiskThread>(progress.data, own_doorbell, static_cast<size_t>(aligned_bytes_max));
    if (!thread_->has_memory()) {
      throw_system_error(env, "aligned_alloc", ENOMEM);
      return;
    }
    bind_method<&DiskQueue::submit>(*this, "submit");
    progress_ = Napi::Persistent(info[1].As<Napi::Object>());
    napi_add_env_cleanup_hook(env, end_with_environment, thread_.get());
    Ref();
  }

  static void define(Napi::Env env, Napi::Object exports) {
    exports.Set("DiskQueue", DefineClass(env, "DiskQueue",
                                         {
                                             InstanceMethod<&DiskQueue::uncork>("uncork"),
                                             InstanceMethod<&DiskQueue::close>("close"),
                                         }));
  }

 private:
  static constexpr int64_t ALIGNED_BYTES_LIMIT = int64_t{1} << 30;

  static void end_with_environment(void* thread) { static_cast<DiskThread*>(thread)->finish(false); }

  // submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): number
  Napi::Value submit(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    WriteRequest request;
    if (!request.read(info)) return env.Undefined();
    if (thread_ == nullptr) {
      Napi::Error::New(env, "submit: the queue is closed").ThrowAsJavaScriptException();
      return env.Undefined();
    }
    constexpr int32_t FLAGS = DISK_ALIGNED | DISK_SYNC | DISK_RING_WRITTEN | DISK_INLINE | DISK_UNCACHED | DISK_BACKGROUND |
                              DISK_WRITE_BACK | DISK_EVICT | DISK_CORKED;
    if ((request.flags & ~FLAGS) != 0) return throw_range_error(env, "submit: unknown flags");
    if ((request.flags & DISK_ALIGNED) != 0 && (request.flags & DISK_UNCACHED) != 0) {
      return throw_range_error(env, "submit: an aligned write is not uncached too");
    }
    if (!request.is_position_valid()) return throw_range_error(env, "submit: position is no offset in a file");

    Task* task = thread_->next_task();
    if (task == nullptr) return Napi::Number::New(env, 0);
    task->descriptor = request.descriptor;
    task->flags = request.flags;
    task->error = 0;
    task->position = static_cast<off_t>(request.position);
    const int64_t total = find_slices(arenas_, request.slices, request.slice_count, task->slices);
    if (total < 0) return throw_range_error(env, "submit: a slice outside of its arena or the table");
    task->bytes = total;
    if ((request.flags & DISK_ALIGNED) != 0) {
      if (task->position % BLOCK_BYTES != 0) return throw_range_error(env, "submit: an aligned write needs position % 4096 = 0");
      if (static_cast<size_t>(total) > thread_->aligned_bytes_max()) return throw_range_error(env, "submit: more than alignedBytesMax");
    }
    if (request.flags == DISK_INLINE && total > 0 && total <= INLINE_BYTES_MAX) {
      const int32_t ticket = thread_->write_inline(*task, total);
      if (ticket != 0) return Napi::Number::New(env, ticket);
    }
    const int error = thread_->start();
    if (error != 0) {
      throw_system_error(env, "pthread_create", error);
      return env.Undefined();
    }
    return Napi::Number::New(env, thread_->submit(task));
  }

  // uncork(): void
  void uncork(const Napi::CallbackInfo&) {
    if (thread_ != nullptr) thread_->uncork();
  }

  // close(): void
  Napi::Value close(const Napi::CallbackInfo& info) {
    if (thread_ == nullptr) return info.Env().Undefined();
    napi_remove_env_cleanup_hook(info.Env(), end_with_environment, thread_.get());
    thread_->finish(true);
    thread_.reset();
    arenas_.release();
    progress_.Reset();
    Unref();
    return info.Env().Undefined();
  }

  ArenaTable arenas_;
  Napi::ObjectReference progress_;
  std::unique_ptr<DiskThread> thread_;
};

void register_disk_queue(Napi::Env env, Napi::Object exports) {
  DiskQueue::define(env, exports);
  export_constants(exports, {
    {"PROGRESS_WRITTEN", PROGRESS_WRITTEN},
    {"PROGRESS_DONE", PROGRESS_DONE},
    {"PROGRESS_FAILED", PROGRESS_FAILED},
    {"PROGRESS_ERRNO", PROGRESS_ERRNO},
    {"PROGRESS_WAITING", PROGRESS_WAITING},
    {"PROGRESS_PATIENT", PROGRESS_PATIENT},
    {"PROGRESS_MICROS", PROGRESS_MICROS},
    {"PROGRESS_WORDS", PROGRESS_WORDS},
    {"SLICE_WORDS", SLICE_WORDS},
    {"DISK_ALIGNED", DISK_ALIGNED},
    {"DISK_SYNC", DISK_SYNC},
    {"DISK_RING_WRITTEN", DISK_RING_WRITTEN},
    {"DISK_INLINE", DISK_INLINE},
    {"DISK_BACKGROUND", DISK_BACKGROUND},
    {"DISK_WRITE_BACK", DISK_WRITE_BACK},
    {"DISK_CORKED", DISK_CORKED},
    {"DISK_EVICT", DISK_EVICT},
    {"DISK_UNCACHED", DISK_UNCACHED},
  });
}

}  // namespace millrace
