// Sends bytes from a file to a socket without copying them through this process.
//
// sendfile blocks while a page is read from the disk, so the caller makes sure that the range is cached.
#pragma once

#include <cstdint>

namespace millrace {

enum class FileSend {
  Done,
  Yielded,    // it has sent `bytes_max`
  Blocked,    // the socket takes no more
  Truncated,  // the file ends before the range does
  Failed,     // errno says why
};

struct FileRange {
  int descriptor;
  int64_t position;
  uint32_t length;
};

/** Sends at most `bytes_max` bytes, advances `range` past them, and returns why it stopped. */
FileSend send_file(int socket, FileRange& range, uint32_t bytes_max, uint32_t& calls);

}  // namespace millrace
