#include "net/frame_input.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace millrace {

static int32_t load_big_endian(const uint8_t* bytes) {
  uint32_t value;
  memcpy(&value, bytes, sizeof value);
  return static_cast<int32_t>(__builtin_bswap32(value));
}

static Received received_nothing(ssize_t received) {
  if (received == 0) return Received::End;
  return errno == EAGAIN || errno == EINTR ? Received::Nothing : Received::Failed;
}

Received FrameInput::receive(int descriptor, TlsStream* tls, int32_t connection, Intake& intake) {
  if (state_ == State::Waiting) return Received::Waiting;
  const int32_t rows_free = intake.events.rows_free();
  if (rows_free < EVENT_ROWS_MIN) return Received::NoRows;
  // Each row allows for 12 bytes, the smallest frame. One row is reserved for the current partial frame, one for a
  // shorter SASL token, and one for the end of the connection.
  const int64_t row_bytes = int64_t{rows_free - (expects_token_ ? 3 : 2)} * (FRAME_PREFIX_BYTES + FRAME_BYTES_MIN);
  const int32_t bytes_max = static_cast<int32_t>(std::min<int64_t>(RECEIVE_BYTES_MAX, row_bytes));
  if (state_ == State::Placed) return receive_placed(descriptor, tls, connection, intake, bytes_max);

  ReceiveWindow& window = window_;
  if (!window.is_open()) return Received::NoWindow;
  const int32_t start = window.offset();
  if (stashed_ > 0) memcpy(window.at(start), stash_, stashed_);
  const int32_t count = std::min(bytes_max, room_for_next() - stashed_);
  intake.counters.receive_calls++;
  const iovec target{window.at(start + stashed_), static_cast<size_t>(count)};
  const ssize_t received = tls == nullptr ? recv(descriptor, target.iov_base, count, 0) : tls->read(&target, 1);
  if (received <= 0) return received_nothing(received);
  intake.counters.received_bytes += received;
  last_received_ = stashed_ + static_cast<int32_t>(received);
  const int32_t end = start + stashed_ + static_cast<int32_t>(received);
  stashed_ = 0;
  const Received result = split(start, end, connection, intake);
  if (stashed_ == 0) clear_stash();
  return result;
}

size_t FrameInput::small_receives_max(const ReceiveWindow& window, const Intake& intake) {
  if (!window.is_open()) return 0;
  constexpr int32_t ROWS = SMALL_RECEIVE_BYTES / (FRAME_PREFIX_BYTES + FRAME_BYTES_MIN) + 1;
  const int32_t in_window = (window.room() - RECEIVE_BYTES_MIN) / SMALL_RECEIVE_BYTES;
  return static_cast<size_t>(std::max(0, std::min(in_window, intake.events.rows_free() / ROWS)));
}

Received FrameInput::take_small(const uint8_t* bytes, int32_t result, int32_t connection, Intake& intake) {
  if (result <= 0) {
    errno = -result;
    return received_nothing(result);
  }
  intake.counters.received_bytes += result;
  last_received_ = result;
  const int32_t start = window_.offset();
  memcpy(window_.at(start), bytes, result);
  return split(start, start + result, connection, intake);
}

Received FrameInput::receive_placed(int descriptor, TlsStream* tls, int32_t connection, Intake& intake, int32_t bytes_max) {
  ReceiveWindow& window = window_;
  // The bytes after the frame go to the window in the same call.
  const int32_t missing = std::min(length_ - filled_, RECEIVE_BYTES_MAX);
  const int32_t beyond = window.is_open() ? std::min(RECEIVE_BYTES_MAX - missing, std::min(room_for_next(), bytes_max)) : 0;
  iovec targets[2] = {{window.at(place_ + filled_), static_cast<size_t>(missing)},
                      {window.at(std::max(window.offset(), 0)), static_cast<size_t>(beyond)}};
  intake.counters.receive_calls++;
  const int target_count = beyond > 0 ? 2 : 1;
  const ssize_t received = tls == nullptr ? readv(descriptor, targets, target_count) : tls->read(targets, target_count);
  if (received <= 0) return received_nothing(received);
  intake.counters.received_bytes += received;
  const int32_t own = std::min(missing, static_cast<int32_t>(received));
  filled_ += own;
  if (filled_ < length_) return Received::Bytes;
  finish(place_, length_, connection, intake);
  state_ = State::Between;
  const int32_t rest = static_cast<int32_t>(received) - own;
  return rest == 0 ? Received::Bytes : split(window.offset(), window.offset() + rest, connection, intake);
}

int32_t FrameInput::room_for_next() const {
  const int32_t room = window_.room();
  return last_length_ > room ? std::min(room, BEGINNING_BYTES) : room;
}

void FrameInput::finish(int32_t place, int32_t length, int32_t connection, Intake& intake) {
  intake.events.put(EVENT_FRAME, connection, place, length);
  last_length_ = length;
  expects_token_ = false;
  frames_++;
}

/**
 * Reports the frames in `[start, end)`, which begins at the window's offset, and finds a place for the partial rest.
 */
Received FrameInput::split(int32_t start, int32_t end, int32_t connection, Intake& intake) {
  ReceiveWindow& window = window_;
  int32_t at = start;
  int32_t length = 0;
  while (end - at >= FRAME_PREFIX_BYTES) {
    length = load_big_endian(window.at(at));
    if (length < (expects_token_ ? 1 : FRAME_BYTES_MIN) || length > intake.frame_bytes_max) {
      window.advance(at);
      length_ = length;
      return Received::BadLength;
    }
    if (end - at - FRAME_PREFIX_BYTES < length) break;
    at += FRAME_PREFIX_BYTES;
    finish(at, length, connection, intake);
    window.hold(at);
    at += length;
  }

  if (end - at <= STASH_BYTES_MAX) {
    stash(window.at(at), end - at);
    window.advance(at);
    return Received::Bytes;
  }
  place_ = at + FRAME_PREFIX_BYTES;
  length_ = length;
  filled_ = end - place_;
  window.hold(place_);
  is_need_reported_ = length > window.block_bytes() || (!is_trusted_ && length > intake.first_frame_bytes_max);
  if (!is_need_reported_ && length <= window.end() - place_) {
    state_ = State::Placed;
    window.advance(place_ + length);
    return Received::Bytes;
  }
  const int32_t place = is_need_reported_ ? -1 : window.reserve_in_spare(length);
  state_ = State::Waiting;
  if (place >= 0) {
    window.advance(at);
    move_to(place, intake);
    return Received::Bytes;
  }
  window.advance(end);
  if (is_need_reported_) {
    intake.events.put(EVENT_NEED, connection, length, load_big_endian(window.at(place_)));
  } else {
    window.give_up_current();
  }
  return Received::Waiting;
}

void FrameInput::move_to(int32_t place, Intake& intake) {
  memcpy(window_.at(place), window_.at(place_), filled_);
  intake.counters.moved_input_bytes += filled_;
  window_.release(place_);
  place_ = place;
  is_need_reported_ = false;
  state_ = State::Placed;
}

void FrameInput::drop() {
  if (state_ != State::Between) window_.release(place_);
  state_ = State::Between;
  is_need_reported_ = false;
  clear_stash();
}

void FrameInput::stash(const uint8_t* bytes, int32_t length) {
  if (length == 0) return;
  stash_ = static_cast<uint8_t*>(realloc(stash_, length));
  memcpy(stash_, bytes, length);
  stashed_ = length;
}

void FrameInput::clear_stash() {
  free(stash_);
  stash_ = nullptr;
  stashed_ = 0;
}

}  // namespace millrace
