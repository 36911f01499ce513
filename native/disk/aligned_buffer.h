// A buffer that O_DIRECT accepts, in which the slices of a write are gathered.
#pragma once

#include <sys/mman.h>
#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <vector>

namespace millrace {

inline constexpr size_t BLOCK_BYTES = 4096;
/** The largest unit of O_DIRECT that is supported. It is the largest page and the largest sector that Linux has. */
inline constexpr size_t UNIT_BYTES_MAX = 64 << 10;

/**
 * The system provides its pages as writes grow into it. From half a huge page on it uses huge pages where the system
 * grants them, so that 1 MiB costs the kernel one page to pin, not 256.
 */
class AlignedBuffer {
 public:
  explicit AlignedBuffer(size_t bytes_max) : bytes_max_(bytes_max) {
    if (bytes_max == 0) return;
    const size_t page = bytes_max >= HUGE_PAGE_BYTES / 2 ? HUGE_PAGE_BYTES : UNIT_BYTES_MAX;
    const size_t bytes = round_up(bytes_max, page);
    data_ = static_cast<uint8_t*>(std::aligned_alloc(page, bytes));
    if (data_ == nullptr) return;
    if (page == HUGE_PAGE_BYTES) madvise(data_, bytes, MADV_HUGEPAGE);
    // open(2) forbids O_DIRECT from private memory during a fork, and the host of an engine may fork at any time.
    madvise(data_, bytes, MADV_DONTFORK);
    allocated_bytes_ = bytes;
  }
  ~AlignedBuffer() {
    if (data_ != nullptr) madvise(data_, allocated_bytes_, MADV_DOFORK);
    std::free(data_);
  }
  AlignedBuffer(const AlignedBuffer&) = delete;
  AlignedBuffer& operator=(const AlignedBuffer&) = delete;

  bool is_allocated() const { return bytes_max_ == 0 || data_ != nullptr; }
  size_t bytes_max() const { return bytes_max_; }

  /**
   * Replaces the slices by one, gathered here and padded with zeros to whole blocks. The caller has checked that they
   * fit.
   */
  void gather(std::vector<iovec>& slices) {
    size_t filled = 0;
    for (const iovec& slice : slices) {
      std::memcpy(data_ + filled, slice.iov_base, slice.iov_len);
      filled += slice.iov_len;
    }
    const size_t padded = round_up(filled, BLOCK_BYTES);
    std::memset(data_ + filled, 0, padded - filled);
    slices.assign(1, {data_, padded});
  }

 private:
  static constexpr size_t HUGE_PAGE_BYTES = 2 << 20;

  static size_t round_up(size_t bytes, size_t unit) { return (bytes + unit - 1) / unit * unit; }

  const size_t bytes_max_;
  size_t allocated_bytes_ = 0;
  uint8_t* data_ = nullptr;
};

}  // namespace millrace
