// io_uring, as far as the add-on uses it: for small fsynced writes (disk_ring.cc) and for the receives and the
// sends of a tick (receive_ring.h, send_ring.cc).
#pragma once

#include <linux/io_uring.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>

namespace millrace {

// These came with Linux 5.8, 5.11 and 5.17. The system's headers may be older.
inline constexpr size_t COMPLETION_FLAGS = 6;  // the word of `io_cqring_offsets`
inline constexpr uint32_t DOORBELL_DISABLED = 1 << 0;
inline constexpr uint32_t FEATURE_TIMEOUT = 1 << 8;
inline constexpr uint32_t ENTER_TIMEOUT = 1 << 3;
inline constexpr uint32_t FEATURE_SKIP = 1 << 11;
inline constexpr uint8_t SKIP_SUCCESS = 1 << 6;

struct TimeoutArgument {
  uint64_t signals;
  uint32_t signals_bytes;
  uint32_t padding;
  uint64_t timeout;
};

/**
 * The two rings that the kernel shares with a process: submission entries, and their completions.
 *
 * Ownership: the submission ring's tail and the completion ring's head are ours, the other ends the kernel's.
 */
class KernelRings {
 public:
  /** `entry_count` is a power of two. */
  explicit KernelRings(uint32_t entry_count) : entry_count_(entry_count) {}
  KernelRings(const KernelRings&) = delete;
  KernelRings& operator=(const KernelRings&) = delete;
  ~KernelRings() {
    if (entries_ != MAP_FAILED) munmap(entries_, entry_count_ * sizeof(io_uring_sqe));
    if (memory_ != MAP_FAILED) munmap(memory_, memory_bytes_);
    if (descriptor_ >= 0) ::close(descriptor_);
  }

  /** `doorbell`, an eventfd or -1, is rung with each completion. Returns an errno, or 0. */
  int open(int doorbell) {
    io_uring_params params{};
    descriptor_ = static_cast<int>(syscall(SYS_io_uring_setup, entry_count_, &params));
    if (descriptor_ < 0) return errno;
    constexpr uint32_t NEEDED = IORING_FEAT_SINGLE_MMAP | FEATURE_SKIP;
    if ((params.features & NEEDED) != NEEDED) return ENOSYS;
    can_wait_ = (params.features & FEATURE_TIMEOUT) != 0;
    const size_t submissions_end = params.sq_off.array + params.sq_entries * sizeof(uint32_t);
    const size_t completions_end = params.cq_off.cqes + params.cq_entries * sizeof(io_uring_cqe);
    memory_bytes_ = std::max(submissions_end, completions_end);
    memory_ = map(memory_bytes_, IORING_OFF_SQ_RING);
    entries_ = map(entry_count_ * sizeof(io_uring_sqe), IORING_OFF_SQES);
    if (memory_ == MAP_FAILED || entries_ == MAP_FAILED) return errno;
    submission_tail_ = word(params.sq_off.tail);
    completion_head_ = word(params.cq_off.head);
    completion_tail_ = word(params.cq_off.tail);
    completion_mask_ = *word(params.cq_off.ring_mask);
    completions_ = reinterpret_cast<io_uring_cqe*>(word(params.cq_off.cqes));
    if (can_wait_) completion_flags_ = word(reinterpret_cast<uint32_t*>(&params.cq_off)[COMPLETION_FLAGS]);
    for (uint32_t index = 0; index < entry_count_; index++) word(params.sq_off.array)[index] = index;
    if (doorbell < 0) return 0;
    return syscall(SYS_io_uring_register, descriptor_, IORING_REGISTER_EVENTFD, &doorbell, 1) == 0 ? 0 : errno;
  }

  /** Returns a cleared entry of the next submission. All are free, because the kernel copies each at once. */
  io_uring_sqe& entry(uint32_t index) {
    io_uring_sqe& entry = static_cast<io_uring_sqe*>(entries_)[(*submission_tail_ + index) % entry_count_];
    std::memset(&entry, 0, sizeof entry);
    return entry;
  }

  bool can_wait() const { return can_wait_; }

  /** Submits the first `count` entries. Returns how many were taken. */
  uint32_t submit(uint32_t count) { return hand_over(count, 0, 0, nullptr); }

  /**
   * Like `submit`, but sleeps until there is a completion, for `nanoseconds` at most. The doorbell does not ring for
   * one that comes meanwhile. It may miss one that comes just as the sleep ends, so poll again later.
   */
  uint32_t submit_and_wait(uint32_t count, long nanoseconds) {
    set_quiet(true);
    const __kernel_timespec time{0, nanoseconds};
    const TimeoutArgument argument{0, 8, 0, reinterpret_cast<uint64_t>(&time)};
    const uint32_t taken = hand_over(count, 1, IORING_ENTER_GETEVENTS | ENTER_TIMEOUT, &argument);
    set_quiet(false);
    return taken;
  }

  /** Like `submit`, for entries that do not wait. It calls `take` with the completion of each that was taken. */
  template <typename Take>
  uint32_t carry_out(uint32_t count, Take take) {
    const uint32_t taken = submit(count);
    for (uint32_t done = 0;; wait()) {
      take_completions([&](uint64_t tag, int32_t result) {
        take(tag, result);
        done++;
      });
      if (done == taken) return taken;
    }
  }

  /** While the ring is quiet, no completion rings the doorbell. It needs `can_wait`. */
  void set_quiet(bool is_quiet) { std::atomic_ref<uint32_t>(*completion_flags_).store(is_quiet ? DOORBELL_DISABLED : 0); }

  void wait() { enter(0, 1, IORING_ENTER_GETEVENTS, nullptr); }

  /** Calls `take(user_data, result)` for each completion that has come. */
  template <typename Take>
  void take_completions(Take take) {
    uint32_t head = *completion_head_;
    const uint32_t tail = std::atomic_ref<uint32_t>(*completion_tail_).load(std::memory_order_acquire);
    for (; head != tail; head++) {
      const io_uring_cqe& completion = completions_[head & completion_mask_];
      take(completion.user_data, completion.res);
    }
    std::atomic_ref<uint32_t>(*completion_head_).store(head, std::memory_order_release);
  }

 private:
  uint32_t hand_over(uint32_t count, uint32_t completions_min, uint32_t flags, const TimeoutArgument* timeout) {
    std::atomic_ref<uint32_t> tail(*submission_tail_);
    const uint32_t before = tail.load(std::memory_order_relaxed);
    tail.store(before + count, std::memory_order_release);
    const auto taken = static_cast<uint32_t>(std::max(enter(count, completions_min, flags, timeout), 0L));
    // The kernel reads the tail only when it is entered, so entries that it did not take can be withdrawn.
    tail.store(before + taken, std::memory_order_release);
    return taken;
  }

  void* map(size_t bytes, off_t offset) const {
    return mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, descriptor_, offset);
  }

  uint32_t* word(uint32_t offset) const { return reinterpret_cast<uint32_t*>(static_cast<uint8_t*>(memory_) + offset); }

  long enter(uint32_t count, uint32_t completions_min, uint32_t flags, const TimeoutArgument* timeout) const {
    long result;
    do {
      result = syscall(SYS_io_uring_enter, descriptor_, count, completions_min, flags, timeout,
                       timeout == nullptr ? 0 : sizeof *timeout);
    } while (result < 0 && errno == EINTR);
    return result;
  }

  const uint32_t entry_count_;
  int descriptor_ = -1;
  void* memory_ = MAP_FAILED;
  size_t memory_bytes_ = 0;
  void* entries_ = MAP_FAILED;
  uint32_t* submission_tail_ = nullptr;
  uint32_t* completion_head_ = nullptr;
  uint32_t* completion_tail_ = nullptr;
  uint32_t completion_mask_ = 0;
  uint32_t* completion_flags_ = nullptr;
  bool can_wait_ = false;
  io_uring_cqe* completions_ = nullptr;
};

}  // namespace millrace
