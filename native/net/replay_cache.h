// Keeps a replay of old records from evicting recent ones from the page cache.
//
// Pages read from the disk stay cached while memory is free. After that they stay within an allowance, so that a small
// topic that many consumers replay is still read once. Beyond the allowance, a file's pages are dropped behind its
// reader.
//
// Thread: the read threads of all reactors share one instance.
#pragma once

#include <fcntl.h>
#include <sys/sysinfo.h>
#include <uv.h>

#include <algorithm>
#include <cstdint>
#include <mutex>

#include "clock.h"
#include "net/file_sender.h"

namespace millrace {

class ReplayCache {
 public:
  /** Called after a range was read from the disk. */
  void on_read(const FileRange& range) {
    if (!may_keep(range.length) && range.position > BEHIND_BYTES) {
      posix_fadvise(range.descriptor, 0, range.position - BEHIND_BYTES, POSIX_FADV_DONTNEED);
    }
  }

 private:
  /** The range may be a read-ahead, and the bytes just before it may not be sent yet. */
  static constexpr int64_t BEHIND_BYTES = 2 << 20;
  /**
   * One part in this many of the memory is the allowance for each period. With less than that free, memory is short.
   */
  static constexpr uint64_t MEMORY_PARTS = 16;
  static constexpr uint64_t PERIOD_NS = 600'000'000'000;
  static constexpr uint64_t MEASURED_EVERY_BYTES = 16 << 20;

  bool may_keep(uint32_t bytes) {
    const std::lock_guard lock(mutex_);
    unmeasured_bytes_ += bytes;
    if (unmeasured_bytes_ >= MEASURED_EVERY_BYTES) measure();
    if (!is_short_) return true;
    if (now_ns() >= period_end_ns_) {
      period_end_ns_ = now_ns() + PERIOD_NS;
      period_bytes_ = 0;
    }
    period_bytes_ += bytes;
    return period_bytes_ <= allowance_;
  }

  /** Both the host's and the cgroup's free memory count the page cache as used. */
  void measure() {
    unmeasured_bytes_ = 0;
    struct sysinfo host {};
    if (sysinfo(&host) != 0) return;
    const uint64_t total = uint64_t{host.totalram} * host.mem_unit;
    const uint64_t limit = uv_get_constrained_memory();
    allowance_ = (limit > 0 ? std::min(limit, total) : total) / MEMORY_PARTS;
    is_short_ = std::min(uint64_t{host.freeram} * host.mem_unit, uv_get_available_memory()) < allowance_;
  }

  std::mutex mutex_;
  uint64_t unmeasured_bytes_ = 0;
  uint64_t allowance_ = 0;
  bool is_short_ = false;
  uint64_t period_end_ns_ = 0;
  uint64_t period_bytes_ = 0;
};

}  // namespace millrace
