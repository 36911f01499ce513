#include "net/page_cache.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

namespace millrace {

/** The kernel caps one advice at its read-ahead size, which is usually this. */
constexpr uint32_t STEP_BYTES = 128 * 1024;

/** The number of ranges that this process is reading. Their pages count as cached before the disk has filled them. */
static std::atomic<int32_t> ranges_in_flight{0};
static std::atomic<bool> has_cachestat{true};

/** Also returns false if the kernel cannot tell. */
static bool has_all_pages(const FileRange& range) {
#ifdef SYS_cachestat
  constexpr long CACHESTAT = SYS_cachestat;
#else
  constexpr long CACHESTAT = 451;
#endif
  // The kernel's struct cachestat_range and struct cachestat, which older headers lack.
  const struct {
    uint64_t offset, length;
  } asked{static_cast<uint64_t>(range.position), range.length};
  struct {
    uint64_t cached, dirty, in_writeback, evicted, recently_evicted;
  } found{};
  if (syscall(CACHESTAT, range.descriptor, &asked, &found, 0) != 0) {
    has_cachestat.store(false, std::memory_order_relaxed);
    return false;
  }
  static const int64_t page_bytes = sysconf(_SC_PAGESIZE);
  const int64_t last = range.position + range.length - 1;
  return found.cached > static_cast<uint64_t>(last / page_bytes - range.position / page_bytes);
}

/**
 * Whether a byte can be read without blocking. Also true if the file ends before it, or its file system cannot tell.
 */
static bool has_byte(int descriptor, int64_t position) {
  char byte;
  iovec into{&byte, 1};
  return preadv2(descriptor, &into, 1, position, RWF_NOWAIT) >= 0 || errno != EAGAIN;
}

static bool has_samples(const FileRange& range) {
  const int64_t end = range.position + range.length;
  for (int64_t position = range.position; position < end; position += STEP_BYTES) {
    if (!has_byte(range.descriptor, position)) return false;
  }
  return has_byte(range.descriptor, end - 1);
}

bool is_cached(const FileRange& range) {
  if (has_cachestat.load(std::memory_order_relaxed)) {
    if (has_all_pages(range)) return ranges_in_flight.load(std::memory_order_relaxed) == 0 || has_samples(range);
    if (has_cachestat.load(std::memory_order_relaxed)) return false;
  }
  return has_samples(range);
}

bool read_cached(const FileRange& range, uint8_t* into) {
  iovec slice{into, range.length};
  return preadv2(range.descriptor, &slice, 1, range.position, RWF_NOWAIT) == static_cast<ssize_t>(range.length);
}

void bring_into_cache(FileRange range, int nowhere) {
  ranges_in_flight.fetch_add(1, std::memory_order_relaxed);
  // The whole range is requested before any of it is waited for.
  for (uint32_t asked = 0; asked < range.length; asked += STEP_BYTES) {
    const uint32_t step = std::min(STEP_BYTES, range.length - asked);
    posix_fadvise(range.descriptor, range.position + asked, step, POSIX_FADV_WILLNEED);
  }
  // An error here recurs when the range is sent, and is reported then.
  uint32_t calls = 0;
  send_file(nowhere, range, range.length, calls);
  ranges_in_flight.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace millrace
