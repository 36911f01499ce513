#include "net/output_queue.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "net/page_cache.h"

namespace millrace {

/** A file is sent in pieces of this size. A piece must be cached to be sent, and as much again is read ahead. */
constexpr uint32_t PIECE_BYTES = 1024 * 1024;
constexpr uint32_t AHEAD_BYTES_MIN = 128 * 1024;
/** A client that is sent this much at once is lagging, so the following bytes are checked before it fetches them. */
constexpr uint32_t BEHIND_BYTES_MIN = 64 * 1024;
/**
 * Small copies are gathered in chunks of this size, so that a queue of tiny responses costs little more than its bytes.
 */
constexpr uint32_t CHUNK_BYTES_MIN = 4096;
/** File ranges up to this size are copied, and sent in one call with their neighbors. The second limit is per queue. */
constexpr uint32_t COPIED_FILE_BYTES_MAX = 8 * 1024;
constexpr uint32_t COPIED_FILES_BYTES_MAX = 64 * 1024;
/** A queue that has grown beyond this frees its table when it is empty. */
constexpr size_t SEGMENTS_KEPT = 64;

OutputQueue::~OutputQueue() {
  for (; head_ < segments_.size(); head_++) free(segments_[head_].chunk);
}

void OutputQueue::push_bytes(uint8_t* bytes, uint32_t length) {
  if (length > 0) segments_.push_back({Kind::Borrowed, 0, bytes, {-1, 0, length}, nullptr, 0});
}

void OutputQueue::push_leased(uint8_t* bytes, uint32_t length, int32_t token) {
  segments_.push_back({Kind::Leased, token, bytes, {-1, 0, length}, nullptr, 0});
}

void OutputQueue::push_file(FileRange range, int32_t token) {
  const bool is_small = range.length > 0 && range.length <= COPIED_FILE_BYTES_MAX;
  // If other output waits before it, a copy would save no call.
  if (is_small && !blocked_ && awaited_ == 0 && file_bytes_ + range.length <= COPIED_FILES_BYTES_MAX) {
    uint8_t* chunk = static_cast<uint8_t*>(malloc(range.length));
    if (read_cached(range, chunk)) {
      file_bytes_ += range.length;
      segments_.push_back({Kind::Leased, token, chunk, {-1, 0, range.length}, chunk, range.length});
      return;
    }
    free(chunk);
  }
  segments_.push_back({Kind::File, token, nullptr, range, nullptr, 0});
}

int OutputQueue::send(int descriptor, int32_t connection, ReadAhead& reads, EventTable& events, Counters& counters) {
  uint32_t share = SHARE_BYTES;
  while (!is_empty() && !blocked_ && awaited_ == 0) {
    Segment& first = segments_[head_];
    if (first.range.length == 0) {
      pop(connection, events);
    } else if (share == 0) {
      blocked_ = true;
    } else if (first.kind != Kind::File) {
      const int error = send_bytes(descriptor, share, connection, events, counters);
      if (error != 0) return error;
    } else if (cached_bytes_ > 0 || is_ready(first.range, connection, reads, counters)) {
      const uint32_t before = first.range.length;
      const FileSend result = send_file(descriptor, first.range, std::min(share, cached_bytes_), counters.sendfile_calls);
      const uint32_t sent = before - first.range.length;
      share -= sent;
      cached_bytes_ -= sent;
      counters.sendfile_bytes += sent;
      counters.sent_bytes += sent;
      if (result == FileSend::Failed) return errno;
      // The file is shorter than the response has announced, so the client could not parse anything that follows.
      if (result == FileSend::Truncated) return EIO;
      if (result == FileSend::Blocked) blocked_ = true;
    }
  }
  forget_sent_segments();
  return 0;
}

/** A queue that is never quite empty must not keep the segments that it has sent. */
void OutputQueue::forget_sent_segments() {
  if (head_ <= SEGMENTS_KEPT || head_ * 2 <= segments_.size()) return;
  segments_.erase(segments_.begin(), segments_.begin() + head_);
  head_ = 0;
}

/** Takes `count` bytes off the front of a segment. A file's position is left to the caller. */
void OutputQueue::advance(Segment& segment, uint32_t count) {
  if (segment.kind != Kind::File) segment.bytes += count;
  segment.range.length -= count;
  if (segment.kind != Kind::Copied) return;
  copied_bytes_ -= count;
  held_bytes_ -= count;
}

/**
 * Whether the next piece can be sent now; otherwise the queue waits for its read. Also starts the read-ahead after it.
 */
bool OutputQueue::is_ready(const FileRange& range, int32_t connection, ReadAhead& reads, Counters& counters) {
  FileRange piece = range;
  piece.length = cached_bytes_ = std::min(range.length, PIECE_BYTES);
  const bool is_behind = piece.length >= BEHIND_BYTES_MIN;
  if (is_cached({piece.descriptor, piece.position, is_behind ? piece.length * 2 : piece.length})) return true;
  if (!is_behind || !is_cached(piece)) awaited_ = reads.read(piece, connection);
  if (awaited_ != 0) {
    counters.cold_reads++;
    counters.cold_read_bytes += piece.length;
  }
  const uint32_t ahead = std::max(piece.length, AHEAD_BYTES_MIN);
  counters.cold_read_bytes += reads.expect({piece.descriptor, piece.position + piece.length, ahead});
  // Without a thread to read it, the piece is sent anyway, and the whole shard waits.
  return awaited_ == 0;
}

bool OutputQueue::on_read(uint32_t ticket) {
  if (awaited_ != ticket) return false;
  awaited_ = 0;
  return true;
}

int OutputQueue::send_bytes(int descriptor, uint32_t& share, int32_t connection, EventTable& events,
                            Counters& counters) {
  Message message;
  begin_message(message);
  counters.send_calls++;
  const ssize_t result = sendmsg(descriptor, &message.header, message.flags);
  if (result > 0) share -= static_cast<uint32_t>(std::min<size_t>(share, result));
  return end_message(message, result < 0 ? -errno : result, connection, events, counters);
}

bool OutputQueue::begin_message(Message& message) const {
  int count = 0;
  message.bytes = 0;
  for (message.end = head_; message.end < segments_.size() && count < Message::SLICES_MAX; message.end++) {
    const Segment& segment = segments_[message.end];
    if (segment.kind == Kind::File) break;
    message.bytes += segment.range.length;
    // Responses that were encoded one after the other lie side by side.
    iovec* const last = count > 0 ? &message.slices[count - 1] : nullptr;
    if (last != nullptr && static_cast<uint8_t*>(last->iov_base) + last->iov_len == segment.bytes) {
      last->iov_len += segment.range.length;
    } else {
      message.slices[count++] = {segment.bytes, segment.range.length};
    }
  }
  // If more follows at once, MSG_MORE lets it share packets.
  message.flags = MSG_NOSIGNAL | MSG_DONTWAIT | (message.end < segments_.size() ? MSG_MORE : 0);
  message.header = {};
  message.header.msg_iov = message.slices;
  message.header.msg_iovlen = count;
  return message.bytes > 0 && !blocked_ && awaited_ == 0;
}

int OutputQueue::end_message(const Message& message, ssize_t result, int32_t connection, EventTable& events,
                             Counters& counters) {
  if (result == -EINTR) return 0;
  if (result < 0 && result != -EAGAIN) return static_cast<int>(-result);
  blocked_ = result < static_cast<ssize_t>(message.bytes);
  if (result < 0) return 0;
  counters.sent_bytes += result;
  for (size_t left = result; head_ < message.end;) {
    Segment& segment = segments_[head_];
    const uint32_t count = static_cast<uint32_t>(std::min<size_t>(left, segment.range.length));
    advance(segment, count);
    left -= count;
    if (segment.range.length > 0) break;
    pop(connection, events);
    if (is_empty()) break;
  }
  return 0;
}

bool OutputQueue::keep(uint32_t bytes_max, Counters& counters) {
  for (size_t at = head_; at < segments_.size();) {
    if (segments_[at].kind != Kind::Borrowed) {
      at++;
      continue;
    }
    size_t end = at;
    uint64_t length = 0;
    while (end < segments_.size() && segments_[end].kind == Kind::Borrowed) length += segments_[end++].range.length;
    if (copied_bytes_ + length > bytes_max) return false;
    // The run becomes part of the chunk before it, or the first of its segments gets a chunk for all.
    Segment* target = at > head_ ? &segments_[at - 1] : nullptr;
    const bool fits = target != nullptr && target->kind == Kind::Copied &&
                      target->bytes + target->range.length + length <= target->chunk + target->capacity;
    size_t source = at;
    if (!fits) {
      Segment chunk{Kind::Copied, 0, nullptr, {-1, 0, 0}, nullptr, 0};
      chunk.capacity = std::max(static_cast<uint32_t>(length), CHUNK_BYTES_MIN);
      chunk.chunk = chunk.bytes = static_cast<uint8_t*>(malloc(chunk.capacity));
      memcpy(chunk.bytes, segments_[at].bytes, segments_[at].range.length);
      chunk.range.length = segments_[at].range.length;
      segments_[at] = chunk;
      target = &segments_[at];
      source = ++at;
    }
    for (; source < end; source++) {
      memcpy(target->bytes + target->range.length, segments_[source].bytes, segments_[source].range.length);
      target->range.length += segments_[source].range.length;
    }
    segments_.erase(segments_.begin() + at, segments_.begin() + end);
    copied_bytes_ += static_cast<uint32_t>(length);
    held_bytes_ += length;
    counters.copied_output_bytes += length;
  }
  return true;
}

void OutputQueue::drop(int32_t connection, EventTable& events) {
  while (has_segments()) pop(connection, events);
  set_encrypted_bytes(0);
  held_bytes_ -= copied_bytes_;
  copied_bytes_ = 0;
  cached_bytes_ = 0;
  awaited_ = 0;
  blocked_ = false;
}

void OutputQueue::pop(int32_t connection, EventTable& events) {
  const Segment& segment = segments_[head_++];
  const bool is_lease = segment.kind == Kind::Leased || segment.kind == Kind::File;
  if (is_lease && segment.token >= 0) events.put(EVENT_SENT, connection, segment.token, 0);
  if (segment.kind == Kind::Leased) file_bytes_ -= segment.capacity;
  free(segment.chunk);
  if (has_segments()) return;
  segments_.clear();
  head_ = 0;
  if (segments_.capacity() > SEGMENTS_KEPT) segments_.shrink_to_fit();
}

}  // namespace millrace
