// A count that one thread raises and one other waits for.
//
// The wait of std::atomic gives the CPU up several times before it sleeps. With a producer of 100 MB/s that took a
// twentieth of the broker's CPU.
#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>

namespace millrace {

class RaisedCount {
 public:
  /** Only the thread that raises the count may call this. */
  uint32_t own() const { return count_.load(std::memory_order_relaxed); }

  /** The thread that waits sees all that was written before this count. */
  uint32_t seen() const { return count_.load(std::memory_order_acquire); }

  /** The thread that waited sees all that was written before. */
  void raise() {
    raise_quietly();
    wake();
  }

  /** A thread that sleeps notices this only at `wake`. */
  void raise_quietly() { count_.fetch_add(1); }

  void wake() {
    if (is_asleep_.load()) futex(FUTEX_WAKE_PRIVATE, 1);
  }

  /**
   * Waits until the count is no longer `known`. Each side writes before it reads, so that one of them sees the other.
   */
  void wait_beyond(uint32_t known) {
    if (count_.load(std::memory_order_acquire) != known) return;
    is_asleep_.store(true);
    while (count_.load() == known) futex(FUTEX_WAIT_PRIVATE, known);
    is_asleep_.store(false, std::memory_order_relaxed);
  }

 private:
  static_assert(sizeof(std::atomic<uint32_t>) == sizeof(uint32_t) && std::atomic<uint32_t>::is_always_lock_free);

  void futex(int operation, uint32_t value) { syscall(SYS_futex, &count_, operation, value, nullptr, nullptr, 0); }

  std::atomic<uint32_t> count_{0};
  std::atomic<bool> is_asleep_{false};
};

}  // namespace millrace
