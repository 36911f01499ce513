#include "tls/handshake_thread.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "clock.h"

namespace millrace {

constexpr uint64_t PATIENCE_MS = 500;
constexpr uint64_t EXIT_WAIT_MS = 2000;
constexpr int EVENTS_MAX = 16;
/** Established connections come first when cores are short. */
constexpr int NICENESS = 5;

static uint64_t now_ms() { return now_ns() / 1'000'000; }

/**
 * OpenSSL frees its state when the process exits, and `process.exit` joins no thread. So the exit waits for those that
 * are at work.
 */
static std::atomic<bool> is_exiting{false};
static std::atomic<int> working_count{0};

static void stop_for_exit() {
  is_exiting = true;
  for (const uint64_t end_ms = now_ms() + EXIT_WAIT_MS; working_count > 0 && now_ms() < end_ms;) usleep(100);
}

HandshakeJob::~HandshakeJob() {
  if (descriptor >= 0) close(descriptor);
}

HandshakeThread::HandshakeThread(uint64_t timeout_ms, OnEnded on_ended)
    : timeout_ms_(timeout_ms), on_ended_(std::move(on_ended)) {
  // Node has initialized OpenSSL by now, so this handler runs before OpenSSL's.
  [[maybe_unused]] static const int registered = std::atexit(stop_for_exit);
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  doorbell_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  epoll_event event{};
  event.events = EPOLLIN | EPOLLET;
  const auto begin = [](void* self) -> void* {
    static_cast<HandshakeThread*>(self)->run();
    return nullptr;
  };
  is_running_ = epoll_ctl(epoll_, EPOLL_CTL_ADD, doorbell_, &event) == 0 && pthread_create(&thread_, nullptr, begin, this) == 0;
}

HandshakeThread::~HandshakeThread() {
  if (is_running()) {
    is_stopping_ = true;
    eventfd_write(doorbell_, 1);
    pthread_join(thread_, nullptr);
  }
  if (epoll_ >= 0) close(epoll_);
  if (doorbell_ >= 0) close(doorbell_);
}

void HandshakeThread::submit(std::unique_ptr<HandshakeJob> job) {
  const std::lock_guard lock(mutex_);
  submitted_.push_back(std::move(job));
  eventfd_write(doorbell_, 1);
}

void HandshakeThread::run() {
  prctl(PR_SET_NAME, "tls-handshakes");
  const auto self = static_cast<id_t>(syscall(SYS_gettid));
  setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + NICENESS);
  epoll_event ready[EVENTS_MAX];
  working_count++;
  while (!is_stopping_ && !is_exiting) {
    const int wait_ms = keep_order();
    working_count--;
    const int count = epoll_wait(epoll_, ready, EVENTS_MAX, wait_ms);
    working_count++;
    for (int index = 0; index < count && !is_exiting; index++) {
      if (ready[index].data.ptr == nullptr) take_submitted();
      else on_ready(*static_cast<Entry*>(ready[index].data.ptr));
    }
  }
  working_count--;
}

void HandshakeThread::take_submitted() {
  std::vector<std::unique_ptr<HandshakeJob>> jobs;
  {
    const std::lock_guard lock(mutex_);
    jobs.swap(submitted_);
  }
  for (std::unique_ptr<HandshakeJob>& job : jobs) {
    Entry& entry = entries_.emplace_back();
    entry.job = std::move(job);
    entry.deadline_ms = now_ms() + timeout_ms_;
    entry.self = std::prev(entries_.end());
    // A client speaks first, once its socket is connected.
    watch(entry, EPOLL_CTL_ADD, entry.job->host.empty() ? EPOLLIN : EPOLLOUT);
  }
}

/** Each event is reported once, so a socket that waits for its turn is silent. */
void HandshakeThread::watch(Entry& entry, int operation, uint32_t events) {
  epoll_event event{};
  event.events = events | EPOLLONESHOT;
  event.data.ptr = &entry;
  if (epoll_ctl(epoll_, operation, entry.job->descriptor, &event) != 0) end(entry, false, "the socket cannot be watched");
}

void HandshakeThread::on_ready(Entry& entry) {
  if (entry.queue == &active_) step(entry);
  else enqueue(entry, waiting_);
}

void HandshakeThread::step(Entry& entry) {
  HandshakeJob& job = *entry.job;
  if (job.stream == nullptr) {
    job.stream = job.host.empty() ? std::make_unique<TlsStream>(job.context, job.descriptor)
                                  : std::make_unique<TlsStream>(job.context, job.descriptor, job.host, job.checks_host);
  }
  std::string error;
  const TlsStream::Handshake state = job.stream->shake_hands(error);
  if (state != TlsStream::Handshake::Waiting) return end(entry, state == TlsStream::Handshake::Done, std::move(error));
  // Later steps do not renew the place, or a byte now and then would keep it for ever.
  if (entry.queue != &active_) {
    entry.begun_ms = now_ms();
    enqueue(entry, active_);
  }
  watch(entry, EPOLL_CTL_MOD, job.stream->unsent_bytes() > 0 ? EPOLLOUT : EPOLLIN);
}

int HandshakeThread::keep_order() {
  const uint64_t now = now_ms();
  while (!entries_.empty() && entries_.front().deadline_ms <= now) end(entries_.front(), false, "it timed out");
  uint64_t due_ms = UINT64_MAX;
  if (!waiting_.empty()) {
    if (active_.size() >= HANDSHAKES_MAX && active_.front()->begun_ms + PATIENCE_MS <= now) {
      end(*active_.front(), false, "it stalled while other handshakes were waiting");
    }
    // One begins at a time, so that those in flight are served in between.
    if (active_.size() < HANDSHAKES_MAX) {
      step(*waiting_.front());
      return 0;
    }
    due_ms = active_.front()->begun_ms + PATIENCE_MS;
  }
  return entries_.empty() ? -1 : static_cast<int>(std::min(due_ms, entries_.front().deadline_ms) - now);
}

void HandshakeThread::enqueue(Entry& entry, std::list<Entry*>& queue) {
  if (entry.queue != nullptr) entry.queue->erase(entry.place);
  entry.queue = &queue;
  entry.place = queue.insert(queue.end(), &entry);
}

void HandshakeThread::end(Entry& entry, bool is_done, std::string error) {
  std::unique_ptr<HandshakeJob> job = std::move(entry.job);
  if (entry.queue != nullptr) entry.queue->erase(entry.place);
  entries_.erase(entry.self);
  epoll_ctl(epoll_, EPOLL_CTL_DEL, job->descriptor, nullptr);
  if (!is_done) {
    job->stream = nullptr;
    job->error = std::move(error);
    close(job->descriptor);
    job->descriptor = -1;
  }
  on_ended_(std::move(job));
}

}  // namespace millrace
