// Writes slices to a file, through the page cache or bypassing it. It may sleep, so a disk queue's thread calls it.
#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <functional>
#include <vector>

#include "disk/aligned_buffer.h"

namespace millrace {

/** Says whether to retry after the disk was full. */
using WaitsForRoom = std::function<bool()>;

/** Writes all of the slices, continuing after short writes, and advances them. Returns an errno, or 0. */
int write_slices(int descriptor, off_t position, std::vector<iovec>& slices, const WaitsForRoom& waits_for_room);

/**
 * Like `write_slices`, but whole blocks bypass the page cache (O_DIRECT), through `buffer`. The bytes before and after
 * them use the page cache, so the file has no padding. If the file system has no O_DIRECT, everything uses the page
 * cache.
 */
int write_uncached(int descriptor, off_t position, std::vector<iovec>& slices, AlignedBuffer& buffer,
                   const WaitsForRoom& waits_for_room);

/** Starts to write the file's dirty pages to the disk. An error stays with the file, for its fsync to report. */
void begin_write_back(int descriptor);

/** Like `begin_write_back`, but waits until the disk has taken the pages. They are not durable yet. */
void write_back(int descriptor);

/**
 * Like `write_back`, for a file with very many dirty pages. The disk has only a few of them at a time, so whatever else
 * needs the disk never waits long. The file's last pages are left to its fsync, and so is the report of an error.
 */
void write_back_in_steps(int descriptor);

/**
 * Drops an fsynced write from the page cache, or leaves that to one of the next writes, which drops several at once.
 * Without `bytes` it drops what lies before `position`.
 */
void evict_written(int descriptor, off_t position, off_t bytes);

}  // namespace millrace
