// Reads file ranges into the page cache, on threads that may block.
//
// Owned by one reactor, whose thread makes all calls. Each range has a duplicate of its file descriptor until it is
// read, so the caller may close the original. A thread is started when there is work for one more.
#pragma once

#include <pthread.h>

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <vector>

#include "net/file_sender.h"

namespace millrace {

class ReadAhead {
 public:
  /** A waiting connection, and the ticket of its read. */
  struct Waiter {
    int32_t connection;
    uint32_t ticket;
  };

  ReadAhead() = default;
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;
  ~ReadAhead() { close(); }

  /** Rings `doorbell` whenever there is something for take_done(). */
  void open(int doorbell) { doorbell_ = doorbell; }
  /** Ends the threads, each after its current range. */
  void close();

  /** Reads a range that a connection waits for. Returns the ticket, or 0 if the read cannot be started. */
  uint32_t read(const FileRange& range, int32_t connection);
  /** Reads ahead a range that will be fetched soon, as far as the file has it. Returns how many bytes it will read. */
  uint32_t expect(FileRange range);
  /** Returns the waiters whose reads have completed since the last call. */
  void take_done(std::vector<Waiter>& done);

 private:
  static constexpr size_t THREADS_MAX = 4;
  /** The limit for queued ranges that no connection waits for yet. */
  static constexpr size_t EXPECTED_MAX = 32;

  struct Task {
    FileRange range;
    Waiter waiter;  // ticket 0 for a read-ahead
  };

  bool submit(Task task);
  void start_thread();
  void carry_out_all();

  int doorbell_ = -1;
  uint32_t last_ticket_ = 0;
  std::vector<pthread_t> threads_;

  std::mutex mutex_;  // guards all that follows
  std::condition_variable has_task_;
  std::deque<Task> awaited_;
  std::deque<Task> expected_;
  std::vector<Waiter> done_;
  size_t idle_threads_ = 0;
  bool is_closed_ = false;
};

}  // namespace millrace
