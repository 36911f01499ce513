// An output queue's sends on a TLS connection. Segments are encrypted in order, and leave the queue then: their tokens
// return, and what the socket does not take waits in the stream. Files go by pread, after the same look into the page
// cache as for sendfile.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "net/output_queue.h"

namespace millrace {

/** One send takes this much. */
constexpr uint32_t SEND_BYTES_MAX = 16 * TLS_RECORD_BYTES;
/** Small segments and pieces of files are gathered in a buffer that stays in the CPU's cache. */
constexpr uint32_t GATHERED_BYTES_MAX = 4 * TLS_RECORD_BYTES;

int OutputQueue::send_encrypted(TlsStream& tls, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters) {
  int error = 0;
  for (uint32_t share = SHARE_BYTES; error == 0 && !blocked_;) {
    if (tls.unsent_bytes() == 0 && awaited_ == 0) error = encrypt_next(tls, connection, reads, events, counters);
    if (error != 0 || tls.unsent_bytes() == 0) break;
    counters.send_calls++;
    const ssize_t sent = tls.flush();
    if (sent < 0) {
      error = static_cast<int>(-sent);
      break;
    }
    counters.sent_bytes += sent;
    share -= std::min(share, static_cast<uint32_t>(sent));
    blocked_ = tls.unsent_bytes() > 0 || (share == 0 && has_segments());
  }
  set_encrypted_bytes(tls.unsent_bytes());
  forget_sent_segments();
  return error;
}

/** Encrypts the bytes of one send, in full records where it can. Returns an errno, or 0. */
int OutputQueue::encrypt_next(TlsStream& tls, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters) {
  uint8_t gathered[GATHERED_BYTES_MAX];
  uint32_t filled = 0;
  for (uint32_t room = SEND_BYTES_MAX; room > 0 && has_segments();) {
    Segment& first = segments_[head_];
    uint32_t count = std::min(room, first.range.length);
    if (count == 0) {
      // The segment only carries a token, which says that the socket has taken all before it.
      if (room < SEND_BYTES_MAX) break;
    } else if (first.kind == Kind::File) {
      if (cached_bytes_ == 0 && !is_ready(first.range, connection, reads, counters)) break;
      count = std::min({count, cached_bytes_, GATHERED_BYTES_MAX - filled});
      const ssize_t read = pread(first.range.descriptor, gathered + filled, count, first.range.position);
      if (read < 0 && errno == EINTR) continue;
      if (read <= 0) return read == 0 ? EIO : errno;
      count = static_cast<uint32_t>(read);
      first.range.position += count;
      cached_bytes_ -= count;
      filled += count;
    } else if (filled == 0 && count >= TLS_RECORD_BYTES) {
      count -= count % TLS_RECORD_BYTES;
      if (!tls.encrypt(first.bytes, count)) return EPROTO;
    } else {
      count = std::min(count, TLS_RECORD_BYTES - filled % TLS_RECORD_BYTES);
      memcpy(gathered + filled, first.bytes, count);
      filled += count;
    }
    advance(first, count);
    room -= count;
    if (first.range.length == 0) pop(connection, events);
    if (filled == 0 || filled % TLS_RECORD_BYTES != 0) continue;
    if (!tls.encrypt(gathered, filled)) return EPROTO;
    filled = 0;
  }
  return filled == 0 || tls.encrypt(gathered, filled) ? 0 : EPROTO;
}

void OutputQueue::set_encrypted_bytes(uint32_t bytes) {
  held_bytes_ = held_bytes_ - encrypted_bytes_ + bytes;
  encrypted_bytes_ = bytes;
}

}  // namespace millrace
