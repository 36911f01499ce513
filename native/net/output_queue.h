// One connection's output, in order: bytes, leased bytes and file ranges.
//
// A flush pushes segments, then sends as much as the socket takes. The unsent plain bytes are then copied, since
// JavaScript reuses their memory. Leases are never copied: their token returns (EVENT_SENT) when the last byte is sent
// or the queue is dropped. File bytes are sent only from the page cache. For others the queue waits until on_read(),
// while a background thread reads them. Small file ranges are copied.
//
// Invariants: each token is returned exactly once; after keep() no segment is Borrowed; a blocked queue is not empty
//             and waits for EPOLLOUT.
#pragma once

#include <sys/socket.h>
#include <sys/uio.h>

#include <cstdint>
#include <vector>

#include "net/counters.h"
#include "net/event_table.h"
#include "net/file_sender.h"
#include "net/read_ahead.h"
#include "tls/tls_stream.h"

namespace millrace {

/** The most that one connection may send in one tick before others have their turn. */
constexpr uint32_t SHARE_BYTES = 4 * 1024 * 1024;

class OutputQueue {
 public:
  /** The queue's first bytes for one send call: everything before the next file. */
  struct Message {
    static constexpr int SLICES_MAX = 64;

    msghdr header;
    iovec slices[SLICES_MAX];
    int flags;
    size_t bytes;
    /** The index of the segment after its last one. */
    size_t end;
  };

  /** `held_bytes` is a total, possibly over many queues, to which this queue adds its copied bytes. */
  explicit OutputQueue(uint64_t& held_bytes) : held_bytes_(held_bytes) {}
  OutputQueue(const OutputQueue&) = delete;
  OutputQueue& operator=(const OutputQueue&) = delete;
  ~OutputQueue();

  void push_bytes(uint8_t* bytes, uint32_t length);
  void push_leased(uint8_t* bytes, uint32_t length, int32_t token);
  void push_file(FileRange range, int32_t token);

  bool is_empty() const { return !has_segments() && encrypted_bytes_ == 0; }
  bool is_blocked() const { return blocked_; }
  void unblock() { blocked_ = false; }
  /**
   * Ends a wait for a read. Returns false if the ticket is not this queue's: it was dropped since, or is another
   * connection's.
   */
  bool on_read(uint32_t ticket);
  /** Called after a long stall, when cached bytes may have been evicted. */
  void forget_cached() { cached_bytes_ = 0; }

  /**
   * Sends until the socket is full, or the queue, this tick's share or the cached bytes end. Returns an errno, or 0.
   */
  int send(int descriptor, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters);
  /** Works like `send`, on a TLS connection (output_encryption.cc). */
  int send_encrypted(TlsStream& tls, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters);
  /** Prepares a message for a caller that makes the system call itself. Returns false if no bytes can be sent now. */
  bool begin_message(Message& message) const;
  /** `result` is the number of bytes that the socket took, or a negative errno. Returns like `send`. */
  int end_message(const Message& message, ssize_t result, int32_t connection, EventTable& events, Counters& counters);
  /** Copies the Borrowed segments. Returns false if the copied bytes would exceed `bytes_max`. */
  bool keep(uint32_t bytes_max, Counters& counters);
  /** Drops everything and returns the tokens. */
  void drop(int32_t connection, EventTable& events);

  uint32_t copied_bytes() const { return copied_bytes_ + encrypted_bytes_; }

  /** True from when the copied bytes exceed the high mark until the queue is empty again. */
  bool is_high = false;

 private:
  enum class Kind : uint8_t { Borrowed, Copied, Leased, File };
  struct Segment {
    Kind kind;
    int32_t token;
    uint8_t* bytes;     // not File: the first unsent byte
    FileRange range;    // File: the unsent range; else only its length
    uint8_t* chunk;     // Copied, or Leased from a file: the memory that `bytes` points into; else null
    uint32_t capacity;  // the size of `chunk`
  };

  bool has_segments() const { return head_ < segments_.size(); }
  int encrypt_next(TlsStream& tls, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters);
  void set_encrypted_bytes(uint32_t bytes);
  void advance(Segment& segment, uint32_t count);
  void forget_sent_segments();
  int send_bytes(int descriptor, uint32_t& share, int32_t connection, EventTable& events, Counters& counters);
  bool is_ready(const FileRange& range, int32_t connection, ReadAhead& reads, Counters& counters);
  void pop(int32_t connection, EventTable& events);

  uint64_t& held_bytes_;
  std::vector<Segment> segments_;
  size_t head_ = 0;
  uint32_t copied_bytes_ = 0;
  uint32_t encrypted_bytes_ = 0;  // bytes that wait in the TLS stream
  uint32_t file_bytes_ = 0;  // bytes that were copied from files
  bool blocked_ = false;
  uint32_t cached_bytes_ = 0;  // bytes of a first File segment that are known to be cached
  uint32_t awaited_ = 0;       // the ticket of the read that brings them; 0 for none
};

}  // namespace millrace
