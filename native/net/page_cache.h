// Tells which bytes of a file are in the page cache, so that sending them does not block on the disk.
#pragma once

#include "net/file_sender.h"

namespace millrace {

/**
 * Whether the whole range is cached. It costs one call of about 0.2 us a MiB (cachestat, Linux 6.5). Without cachestat,
 * and while any range is being read, it costs one more call for each 128 KiB, which also detects reads in flight.
 */
bool is_cached(const FileRange& range);

/** Reads the range if that does not block. Returns false if it would, or if the file is too short. */
bool read_cached(const FileRange& range, uint8_t* into);

/**
 * Reads the range into the page cache, as far as the file has it, and blocks until it is there. `nowhere` is /dev/null,
 * open for writing.
 */
void bring_into_cache(FileRange range, int nowhere);

}  // namespace millrace
