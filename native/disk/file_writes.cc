#include "disk/file_writes.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

namespace millrace {

int write_slices(int descriptor, off_t position, std::vector<iovec>& slices, const WaitsForRoom& waits_for_room) {
  size_t first = 0;
  while (first < slices.size()) {
    const int count = static_cast<int>(std::min<size_t>(slices.size() - first, IOV_MAX));
    const ssize_t result = pwritev(descriptor, &slices[first], count, position);
    if (result < 0 && errno == EINTR) continue;
    if (result < 0) {
      const int error = errno;
      if ((error == ENOSPC || error == EDQUOT) && waits_for_room()) continue;
      return error;
    }
    if (result == 0) return EIO;
    position += result;
    size_t written = static_cast<size_t>(result);
    while (first < slices.size() && written >= slices[first].iov_len) written -= slices[first++].iov_len;
    if (written > 0) {
      slices[first].iov_base = static_cast<uint8_t*>(slices[first].iov_base) + written;
      slices[first].iov_len -= written;
    }
  }
  return 0;
}

/** Hands slices out from the front, in pieces of any length. */
class SliceCursor {
 public:
  explicit SliceCursor(std::vector<iovec>& slices) : slices_(slices) {
    for (const iovec& slice : slices) left_ += slice.iov_len;
  }

  size_t left() const { return left_; }

  /** Puts the next `bytes` into `piece`. That many must be left. */
  void take(size_t bytes, std::vector<iovec>& piece) {
    piece.clear();
    left_ -= bytes;
    while (bytes > 0) {
      iovec& slice = slices_[next_];
      const size_t length = std::min(bytes, slice.iov_len);
      piece.push_back({slice.iov_base, length});
      slice = {static_cast<uint8_t*>(slice.iov_base) + length, slice.iov_len - length};
      if (slice.iov_len == 0) next_++;
      bytes -= length;
    }
  }

 private:
  std::vector<iovec>& slices_;
  size_t next_ = 0;
  size_t left_ = 0;
};

/** Opens a second file descriptor, with its own flags and its own record of errors. Returns -1 on failure. */
static int open_again(int descriptor, int flags) {
  char path[32];
  std::snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
  return open(path, O_WRONLY | O_CLOEXEC | flags);
}

int write_uncached(int descriptor, off_t position, std::vector<iovec>& slices, AlignedBuffer& buffer,
                   const WaitsForRoom& waits_for_room) {
  const size_t piece_bytes_max = buffer.bytes_max() / BLOCK_BYTES * BLOCK_BYTES;
  // O_DIRECT on the shared file descriptor would affect its readers too.
  const int uncached = piece_bytes_max == 0 ? -1 : open_again(descriptor, O_DIRECT);
  if (uncached < 0) return write_slices(descriptor, position, slices, waits_for_room);
  thread_local std::vector<iovec> piece;
  SliceCursor cursor(slices);
  int error = 0;
  while (cursor.left() > 0 && error == 0) {
    const size_t within = position % BLOCK_BYTES;
    const size_t whole = within > 0 ? 0 : std::min(cursor.left() / BLOCK_BYTES * BLOCK_BYTES, piece_bytes_max);
    const size_t bytes = whole > 0 ? whole : std::min(cursor.left(), BLOCK_BYTES - within);
    cursor.take(bytes, piece);
    if (whole == 0) {
      error = write_slices(descriptor, position, piece, waits_for_room);
    } else {
      buffer.gather(piece);
      const iovec gathered = piece[0];
      error = write_slices(uncached, position, piece, waits_for_room);
      // The disk's blocks are larger than BLOCK_BYTES, or a short write ended within one.
      if (error == EINVAL) error = write_slices(descriptor, position, piece = {gathered}, waits_for_room);
    }
    position += static_cast<off_t>(bytes);
  }
  close(uncached);
  return error;
}

void begin_write_back(int descriptor) { sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WRITE); }

void write_back(int descriptor) {
  // A wait consumes the error of its file descriptor, which the fsync on the shared one must still find.
  const int own = open_again(descriptor, 0);
  if (own < 0) return begin_write_back(descriptor);
  sync_file_range(own, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
  close(own);
}

void write_back_in_steps(int descriptor) {
  // Two steps are in flight, so that the disk does not idle between them.
  constexpr off_t STEP_BYTES = 2 << 20;
  const int own = open_again(descriptor, 0);
  if (own < 0) return;
  off_t from = 0;
  struct stat status {};
  // The second pass takes what was appended during the first. More could go on for as long as a fast producer does.
  for (int pass = 0; pass < 2 && fstat(own, &status) == 0; pass++) {
    for (; from + STEP_BYTES <= status.st_size; from += STEP_BYTES) {
      sync_file_range(own, from, STEP_BYTES, SYNC_FILE_RANGE_WRITE);
      if (from > 0) sync_file_range(own, from - STEP_BYTES, STEP_BYTES, SYNC_FILE_RANGE_WAIT_BEFORE);
    }
  }
  close(own);
}

void evict_written(int descriptor, off_t position, off_t bytes) {
  // The last page must stay, or the next write would read it from the disk.
  const off_t step = bytes == 0 ? BLOCK_BYTES : 512 << 10;
  const off_t from = bytes == 0 ? 0 : position / step * step;
  const off_t to = (position + bytes) / step * step;
  if (from < to) posix_fadvise(descriptor, from, to - from, POSIX_FADV_DONTNEED);
}

}  // namespace millrace
