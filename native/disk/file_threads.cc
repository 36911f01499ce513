#include "disk/file_threads.h"

#include <pthread.h>

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <unordered_set>

#include "arena.h"
#include "border.h"
#include "disk/file_operations.h"
#include "thread.h"

namespace millrace {

// new FileThreads(threadsMax: number, onDone: OnFileDone)
//
// It holds a reference to itself until it is closed. If its environment ends first, it waits for the calls in flight,
// whose memory belongs to that environment. It then closes the files that it has opened, as Node does with its own.
class FileThreads : public Napi::ObjectWrap<FileThreads> {
 public:
  explicit FileThreads(const Napi::CallbackInfo& info) : Napi::ObjectWrap<FileThreads>(info) {
    if (is_terminating(*this)) return;
    const Napi::Env env = info.Env();
    const napi_value name = Napi::String::New(env, "files");
    threads_max_ = integer_of(info[0]);
    if (threads_max_ < 1 || !info[1].IsFunction() ||
        napi_create_threadsafe_function(env, info[1], nullptr, name, 0, 1, nullptr, nullptr, this, report, &on_done_) != napi_ok) {
      Napi::TypeError::New(env, "new FileThreads(threadsMax, onDone)").ThrowAsJavaScriptException();
      return;
    }
    napi_unref_threadsafe_function(env, on_done_);
    // Hooks run in reverse order, so the threads end before the callback does.
    napi_add_env_cleanup_hook(env, end_with_environment, this);
    Ref();
  }

  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "FileThreads",
                       {InstanceMethod<&FileThreads::submit>("submit"), InstanceMethod<&FileThreads::close>("close")});
  }

 private:
  /** submit(ticket, kind, file: number | string, argument: number | string, detail: number | Uint8Array): boolean */
  Napi::Value submit(const Napi::CallbackInfo& info) {
    const Napi::Env env = info.Env();
    if (on_done_ == nullptr) return Napi::Boolean::New(env, false);
    auto operation = std::make_unique<FileOperation>();
    const Words<uint8_t> bytes = bytes_of(env, info[4]);
    operation->ticket = integer_of(info[0]);
    operation->kind = static_cast<int32_t>(integer_of(info[1]));
    operation->descriptor = static_cast<int>(integer_of(info[2]));
    operation->path = text_of(info[2]);
    operation->number = integer_of(info[3]);
    operation->other_path = text_of(info[3]);
    operation->mode = integer_of(info[4]);
    operation->bytes = bytes.data;
    operation->length = bytes.length;
    if (!enqueue(std::move(operation))) return Napi::Boolean::New(env, false);
    if (unreported_count_++ == 0) napi_ref_threadsafe_function(env, on_done_);
    return Napi::Boolean::New(env, true);
  }

  /** close(): void */
  void close(const Napi::CallbackInfo&) {
    if (on_done_ == nullptr) return;
    napi_remove_env_cleanup_hook(Env(), end_with_environment, this);
    finish();
    Unref();
  }

  /** A thread that cannot start is no failure while another runs. */
  bool enqueue(std::unique_ptr<FileOperation> operation) {
    {
      const std::lock_guard lock(mutex_);
      const bool needs_thread = waiting_.size() >= idle_count_ && std::ssize(threads_) < threads_max_;
      pthread_t thread;
      if (needs_thread && pthread_create(&thread, nullptr, run, this) == 0) threads_.push_back(thread);
      if (threads_.empty()) return false;
      waiting_.push_back(std::move(operation));
    }
    has_work_.notify_one();
    return true;
  }

  static void* run(void* self) {
    begin_disk_thread("millrace-file");
    static_cast<FileThreads*>(self)->work();
    return nullptr;
  }

  void work() {
    std::unique_lock lock(mutex_);
    for (;;) {
      idle_count_++;
      has_work_.wait(lock, [this] { return is_ending_ || !waiting_.empty(); });
      idle_count_--;
      if (is_ending_) return;
      FileOperation* const operation = waiting_.front().release();
      waiting_.pop_front();
      if (operation->kind == FILE_CLOSE) opened_.erase(operation->descriptor);
      lock.unlock();
      carry_out(*operation);
      lock.lock();
      if (operation->kind == FILE_OPEN && operation->result >= 0) opened_.insert(static_cast<int>(operation->result));
      if (napi_call_threadsafe_function(on_done_, operation, napi_tsfn_nonblocking) != napi_ok) delete operation;
    }
  }

  /** Runs on the owner's thread. `raw_env` is null once the object has been closed. */
  static void report(napi_env raw_env, napi_value callback, void* context, void* given) {
    const std::unique_ptr<FileOperation> operation(static_cast<FileOperation*>(given));
    if (raw_env == nullptr) return;
    const Napi::Env env(raw_env);
    FileThreads& self = *static_cast<FileThreads*>(context);
    if (--self.unreported_count_ == 0) napi_unref_threadsafe_function(env, self.on_done_);
    Napi::Array details = Napi::Array::New(env);
    uint32_t count = 0;
    for (const double number : operation->numbers) details.Set(count++, Napi::Number::New(env, number));
    for (const std::string& name : operation->names) details.Set(count++, Napi::String::New(env, name));
    Napi::Function(env, callback)
        .Call({Napi::Number::New(env, operation->ticket), Napi::Number::New(env, operation->result), details});
    if (env.IsExceptionPending()) napi_fatal_exception(env, env.GetAndClearPendingException().Value());
  }

  static void end_with_environment(void* raw_self) {
    FileThreads& self = *static_cast<FileThreads*>(raw_self);
    self.finish();
    for (const int descriptor : self.opened_) ::close(descriptor);
  }

  void finish() {
    {
      const std::lock_guard lock(mutex_);
      is_ending_ = true;
    }
    has_work_.notify_all();
    for (const pthread_t thread : threads_) pthread_join(thread, nullptr);
    napi_release_threadsafe_function(on_done_, napi_tsfn_abort);
    on_done_ = nullptr;
  }

  int64_t threads_max_ = 0;
  napi_threadsafe_function on_done_ = nullptr;
  /** Only the owner uses it. The environment stays alive while it is above 0. */
  size_t unreported_count_ = 0;

  std::mutex mutex_;  // guards all that follows
  std::condition_variable has_work_;
  std::deque<std::unique_ptr<FileOperation>> waiting_;
  std::vector<pthread_t> threads_;
  std::unordered_set<int> opened_;
  size_t idle_count_ = 0;
  bool is_ending_ = false;
};

void register_file_threads(Napi::Env env, Napi::Object exports) {
  export_constants(exports, {{"FILE_OPEN", FILE_OPEN},
                             {"FILE_CLOSE", FILE_CLOSE},
                             {"FILE_READ", FILE_READ},
                             {"FILE_WRITE", FILE_WRITE},
                             {"FILE_FSYNC", FILE_FSYNC},
                             {"FILE_FDATASYNC", FILE_FDATASYNC},
                             {"FILE_TRUNCATE", FILE_TRUNCATE},
                             {"FILE_FSTAT", FILE_FSTAT},
                             {"FILE_STAT", FILE_STAT},
                             {"FILE_LSTAT", FILE_LSTAT},
                             {"FILE_STATFS", FILE_STATFS},
                             {"FILE_LIST", FILE_LIST},
                             {"FILE_MKDIR", FILE_MKDIR},
                             {"FILE_RENAME", FILE_RENAME},
                             {"FILE_REMOVE", FILE_REMOVE}});
  exports.Set("FileThreads", FileThreads::define(env));
}

}  // namespace millrace
