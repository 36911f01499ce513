// Writes slices to a file, through the page cache or past it. The thread of a disk queue calls this, since it may sleep.
#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <functional>
#include <vector>

#include "aligned_buffer.h"

namespace millrace {

/** Says whether to try again after the disk had no room. */
using WaitsForRoom = std::function<bool()>;

/** Writes all of the slices, whatever the kernel takes at a time, and moves their beginnings. Returns an errno, or 0. */
int write_slices(int descriptor, off_t position, std::vector<iovec>& slices, const WaitsForRoom& waits_for_room);

/**
 * As `write_slices`, but the whole blocks go past the page cache (O_DIRECT), by way of `buffer`. The bytes before and behind them go
 * through it, so the file has no padding. Where the filesystem has no O_DIRECT, everything goes through the page cache.
 */
int write_uncached(int descriptor, off_t position, std::vector<iovec>& slices, AlignedBuffer& buffer,
                   const WaitsForRoom& waits_for_room);

}  // namespace millrace
