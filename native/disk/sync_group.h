// Fsyncs several files at once, so that they share the disk's cache flushes and the file system's commit.
//
// It uses the kernel's AIO, which containers allow more often than io_uring. Without it the fsyncs run one after the
// other. One thread owns a group.
#pragma once

#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <mutex>
#include <vector>

namespace millrace {

class SyncGroup {
 public:
  static constexpr uint32_t FILES_MAX = 64;

  SyncGroup() = default;
  SyncGroup(const SyncGroup&) = delete;
  SyncGroup& operator=(const SyncGroup&) = delete;
  ~SyncGroup() {
    if (context_ == 0) return;
    const std::lock_guard lock(spare().mutex);
    spare().contexts.push_back(context_);
  }

  /** A file is fsynced once, however often it is added: of two concurrent fsyncs only one would report a loss. */
  void add(int descriptor) {
    const auto end = descriptors_.begin() + count_;
    if (std::find(descriptors_.begin(), end, descriptor) == end) descriptors_[count_++] = descriptor;
  }

  /** Fsyncs the files and empties the group. Returns the errno of a failure, or 0. */
  int sync() {
    // This thread takes a lone file, and those that the kernel does not accept.
    const uint32_t submitted = count_ > 1 && has_context() ? submit(count_) : 0;
    int error = 0;
    for (uint32_t index = submitted; index < count_ && error == 0; index++) error = sync_data(descriptors_[index]);
    const int submitted_error = wait_for(submitted);
    count_ = 0;
    return error != 0 ? error : submitted_error;
  }

 private:
  /** Destroying a context blocks for tens of milliseconds, so the process keeps it for the next group. */
  struct Spare {
    std::mutex mutex;
    std::vector<aio_context_t> contexts;
  };

  static Spare& spare() {
    static Spare* const spare = new Spare;
    return *spare;
  }

  static int sync_data(int descriptor) {
    while (fdatasync(descriptor) != 0) {
      if (errno != EINTR) return errno;
    }
    return 0;
  }

  bool has_context() {
    if (context_ != 0 || is_refused_) return !is_refused_;
    const std::lock_guard lock(spare().mutex);
    if (spare().contexts.empty()) {
      is_refused_ = syscall(SYS_io_setup, FILES_MAX, &context_) != 0;
    } else {
      context_ = spare().contexts.back();
      spare().contexts.pop_back();
    }
    return !is_refused_;
  }

  /** Returns how many of the first `count` files the kernel has accepted. */
  uint32_t submit(uint32_t count) {
    std::array<iocb, FILES_MAX> requests;
    std::array<iocb*, FILES_MAX> pointers;
    for (uint32_t index = 0; index < count; index++) {
      requests[index] = {};
      requests[index].aio_lio_opcode = IOCB_CMD_FDSYNC;
      requests[index].aio_fildes = static_cast<uint32_t>(descriptors_[index]);
      pointers[index] = &requests[index];
    }
    return static_cast<uint32_t>(std::max(syscall(SYS_io_submit, context_, static_cast<long>(count), pointers.data()), 0L));
  }

  int wait_for(long count) {
    std::array<io_event, FILES_MAX> events;
    int error = 0;
    while (count > 0) {
      const long done = syscall(SYS_io_getevents, context_, count, count, events.data(), nullptr);
      if (done < 0 && errno == EINTR) continue;
      if (done < 0) {
        // The context still has results, which no other group may take for its own.
        context_ = 0;
        return errno;
      }
      for (long index = 0; index < done; index++) {
        if (events[index].res < 0) error = static_cast<int>(-events[index].res);
      }
      count -= done;
    }
    return error;
  }

  std::array<int, FILES_MAX> descriptors_{};
  uint32_t count_ = 0;
  aio_context_t context_ = 0;
  bool is_refused_ = false;
};

}  // namespace millrace
