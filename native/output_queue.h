// One connection's output, in the order it was asked for: bytes, leased bytes and ranges of files.
//
// A flush pushes segments, then sends as far as the socket takes them; what is left of plain bytes is then copied, since
// they lie in memory that JavaScript uses again. Leases are never copied: their token comes back (EVENT_SENT) when the
// last byte has left or the queue is dropped. Of a file only bytes are sent that are in the page cache: for others the
// queue waits, until on_read(), while a thread reads them that may sleep for it. A few bytes of a file are copied.
//
// Invariants: each token is given back exactly once; after keep() no segment is Borrowed; a queue that is blocked is
//             not empty and waits for EPOLLOUT.
#pragma once

#include <sys/socket.h>
#include <sys/uio.h>

#include <cstdint>
#include <vector>

#include "counters.h"
#include "event_table.h"
#include "file_sender.h"
#include "read_ahead.h"

namespace millrace {

class OutputQueue {
 public:
  /** One call's worth of the queue's first bytes: all that lies before the next file. */
  struct Message {
    static constexpr int SLICES_MAX = 64;

    msghdr header;
    iovec slices[SLICES_MAX];
    int flags;
    size_t bytes;
    /** The segment behind its last one. */
    size_t end;
  };

  /** `held_bytes` is counted up and down with this queue's copied bytes, and may be that of many. */
  explicit OutputQueue(uint64_t& held_bytes) : held_bytes_(held_bytes) {}
  OutputQueue(const OutputQueue&) = delete;
  OutputQueue& operator=(const OutputQueue&) = delete;
  ~OutputQueue();

  void push_bytes(uint8_t* bytes, uint32_t length);
  void push_leased(uint8_t* bytes, uint32_t length, int32_t token);
  void push_file(FileRange range, int32_t token);

  bool is_empty() const { return head_ == segments_.size(); }
  bool is_blocked() const { return blocked_; }
  void unblock() { blocked_ = false; }
  /** A wait has ended; false if it is none of this queue's: it was dropped since, or is another connection's. */
  bool on_read(uint32_t ticket);
  /** It was not sent for long: what was cached may be no more. */
  void forget_cached() { cached_bytes_ = 0; }

  /** Sends until the socket, the queue, this tick's share or the page cache ends. Returns an errno, 0 if the connection is well. */
  int send(int descriptor, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters);
  /** For a caller that makes the call itself. False if the queue does not begin with bytes that may be sent now. */
  bool begin_message(Message& message) const;
  /** `result`: the bytes that the socket took of the message, or a negative errno. Returns as `send`. */
  int end_message(const Message& message, ssize_t result, int32_t connection, EventTable& events, Counters& counters);
  /** Copies what is Borrowed; false if more than `bytes_max` would then be copied bytes. */
  bool keep(uint32_t bytes_max, Counters& counters);
  /** Forgets everything and gives the tokens back. */
  void drop(int32_t connection, EventTable& events);

  uint32_t copied_bytes() const { return copied_bytes_; }

  /** From when copied bytes are above the high mark until the queue is empty again. */
  bool is_high = false;

 private:
  enum class Kind : uint8_t { Borrowed, Copied, Leased, File };
  struct Segment {
    Kind kind;
    int32_t token;
    uint8_t* bytes;     // not File: what has not left yet
    FileRange range;    // File: the range that has not left yet; else only its length
    uint8_t* chunk;     // Copied, or Leased from a file: the memory that `bytes` points into; else null
    uint32_t capacity;  // of `chunk`
  };

  int send_bytes(int descriptor, uint32_t& share, int32_t connection, EventTable& events, Counters& counters);
  bool is_at_hand(const FileRange& range, int32_t connection, ReadAhead& reads, Counters& counters);
  void pop(int32_t connection, EventTable& events);

  uint64_t& held_bytes_;
  std::vector<Segment> segments_;
  size_t head_ = 0;
  uint32_t copied_bytes_ = 0;
  uint32_t file_bytes_ = 0;  // that were read from files
  bool blocked_ = false;
  uint32_t cached_bytes_ = 0;  // of the first segment, if that is a File: may be sent without another look
  uint32_t awaited_ = 0;       // the number of the wait for these; 0 for none
};

}  // namespace millrace
