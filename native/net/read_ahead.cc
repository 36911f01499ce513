#include "net/read_ahead.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "net/page_cache.h"
#include "net/replay_cache.h"
#include "thread.h"

namespace millrace {

static ReplayCache replay_cache;

uint32_t ReadAhead::read(const FileRange& range, int32_t connection) {
  if (++last_ticket_ == 0) last_ticket_ = 1;
  return submit({range, {connection, last_ticket_}}) ? last_ticket_ : 0;
}

uint32_t ReadAhead::expect(FileRange range) {
  struct stat file;
  if (fstat(range.descriptor, &file) != 0 || file.st_size <= range.position) return 0;
  range.length = static_cast<uint32_t>(std::min<int64_t>(range.length, file.st_size - range.position));
  return !is_cached(range) && submit({range, {-1, 0}}) ? range.length : 0;
}

bool ReadAhead::submit(Task task) {
  const bool is_awaited = task.waiter.ticket != 0;
  const std::lock_guard lock(mutex_);
  if (!is_awaited && expected_.size() >= EXPECTED_MAX) return false;
  if (idle_threads_ <= awaited_.size() + expected_.size() && threads_.size() < THREADS_MAX) start_thread();
  if (threads_.empty()) return false;
  task.range.descriptor = fcntl(task.range.descriptor, F_DUPFD_CLOEXEC, 0);
  if (task.range.descriptor < 0) return false;
  (is_awaited ? awaited_ : expected_).push_back(task);
  has_task_.notify_one();
  return true;
}

void ReadAhead::take_done(std::vector<Waiter>& done) {
  done.clear();
  const std::lock_guard lock(mutex_);
  done.swap(done_);
}

void ReadAhead::close() {
  {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    for (const std::deque<Task>* tasks : {&awaited_, &expected_}) {
      for (const Task& task : *tasks) ::close(task.range.descriptor);
    }
    awaited_.clear();
    expected_.clear();
    has_task_.notify_all();
  }
  for (const pthread_t thread : threads_) pthread_join(thread, nullptr);
  threads_.clear();
}

void ReadAhead::start_thread() {
  const auto run = [](void* self) -> void* {
    begin_disk_thread("millrace-read");
    static_cast<ReadAhead*>(self)->carry_out_all();
    return nullptr;
  };
  pthread_t thread;
  if (pthread_create(&thread, nullptr, run, this) == 0) threads_.push_back(thread);
}

void ReadAhead::carry_out_all() {
  const int nowhere = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  std::unique_lock lock(mutex_);
  while (!is_closed_) {
    std::deque<Task>& tasks = awaited_.empty() ? expected_ : awaited_;
    if (tasks.empty()) {
      idle_threads_++;
      has_task_.wait(lock);
      idle_threads_--;
      continue;
    }
    const Task task = tasks.front();
    tasks.pop_front();
    lock.unlock();
    bring_into_cache(task.range, nowhere);
    replay_cache.on_read(task.range);
    ::close(task.range.descriptor);
    lock.lock();
    if (task.waiter.ticket == 0) continue;
    done_.push_back(task.waiter);
    const uint64_t one = 1;
    (void)!write(doorbell_, &one, sizeof one);
  }
  lock.unlock();
  if (nowhere >= 0) ::close(nowhere);
}

}  // namespace millrace
