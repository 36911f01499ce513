// An endless log of the prebuilt batch in the page cache. It is sent by sendfile, so no byte passes through the
// process.
//
// Each connection has its own range, whose batches are patched with the requested offsets. It has one fetch in flight,
// so bytes never change while they are being sent.
#pragma once

#include <sys/types.h>

#include "bytes.h"

class PageCacheLog {
 public:
  struct Range {
    off_t begin;
    size_t length;
  };

  PageCacheLog(const Bytes& batch, int records);
  ~PageCacheLog();
  PageCacheLog(const PageCacheLog&) = delete;
  PageCacheLog& operator=(const PageCacheLog&) = delete;

  int descriptor() const { return file_; }
  /** Returns batches from `offset` on, up to `bytes_max` but at least one. */
  Range read(size_t connection, int64_t offset, size_t bytes_max);

 private:
  static constexpr size_t RANGE_BYTES = 1 << 20;

  const size_t batch_bytes_;
  const int records_;
  const size_t batches_;
  Bytes range_;
  size_t ranges_ = 0;
  int file_;
};
