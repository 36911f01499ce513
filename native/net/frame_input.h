// One connection's input: receives into the window, splits length-prefixed frames in place, and keeps the partial rest.
// Every complete frame is contiguous and becomes one EVENT_FRAME.
//
// A partial frame is in one of three states:
//   stashed   up to 4 KiB, prefix included, are in heap memory, so that an idle connection holds no block
//   placed    room for the whole frame is reserved, and it receives straight there
//   waiting   it is where it happened to land, and receives nothing until it has a place. That is a fresh block, or
//             where JavaScript says (EVENT_NEED, SEND_ASSIGN) if it exceeds a block or the limit for a first frame.
//
// Invariants: a placed or waiting frame has one hold on its block, which a complete frame hands over to the receiver
//             of its event. A stashed one has none.
#pragma once

#include <cstdint>
#include <cstdlib>

#include "net/counters.h"
#include "net/event_table.h"
#include "net/receive_window.h"
#include "tls/tls_stream.h"

namespace millrace {

constexpr int32_t FRAME_PREFIX_BYTES = 4;
constexpr int32_t FRAME_BYTES_MIN = 8;
constexpr int32_t RECEIVE_BYTES_MAX = 256 * 1024;
constexpr int32_t STASH_BYTES_MAX = 4096;
/**
 * This much is received first of a frame that is unlikely to fit its block. It exceeds the stash, so the frame gets its
 * place next.
 */
constexpr int32_t BEGINNING_BYTES = 2 * STASH_BYTES_MAX;
/** The size of a receive that is made together with others. A partial frame in it always fits the stash. */
constexpr int32_t SMALL_RECEIVE_BYTES = 2048;
static_assert(SMALL_RECEIVE_BYTES <= STASH_BYTES_MAX);
/** With fewer rows free than this nothing is received. */
constexpr int32_t EVENT_ROWS_MIN = 64;

/** The state that the connections of one reactor share. */
struct Intake {
  EventTable events;
  Counters counters;
  int32_t frame_bytes_max = 0;
  int32_t first_frame_bytes_max = 0;
};

enum class Received {
  Bytes,
  Nothing,        // the socket is empty
  NoRows,         // left for the next poll: the event table has no room for what may come
  NoWindow,       // left until the window has a block again
  Waiting,        // a partial frame waits for its place
  End,            // the remote end sends no more
  BadLength,      // a frame's length is out of range
  Failed,         // errno says why
};

class FrameInput {
 public:
  /** `window` is where it receives. Other connections share it. */
  explicit FrameInput(ReceiveWindow& window) : window_(window) {}
  FrameInput(const FrameInput&) = delete;
  FrameInput& operator=(const FrameInput&) = delete;
  ~FrameInput() { free(stash_); }

  /** Makes one receive call. `tls` is null on a plaintext connection. */
  Received receive(int descriptor, TlsStream* tls, int32_t connection, Intake& intake);

  /** Whether the connection is between two frames, and its last receive was well within a small one. */
  bool sends_little() const { return !is_begun() && !expects_token_ && last_received_ <= SMALL_RECEIVE_BYTES / 2; }
  /** Returns for how many calls of `take_small` the window and the table have room. */
  static size_t small_receives_max(const ReceiveWindow& window, const Intake& intake);
  /** Takes the result of a small receive that the caller has made: the number of `bytes`, or a negative errno. */
  Received take_small(const uint8_t* bytes, int32_t result, int32_t connection, Intake& intake);

  bool is_waiting() const { return state_ == State::Waiting; }
  /** Whether it waits for JavaScript to assign a place, or to close the connection. */
  bool needs_assignment() const { return is_waiting() && is_need_reported_; }
  /** Whether a partial frame has arrived. */
  bool is_begun() const { return state_ != State::Between || stashed_ > 0; }
  /** The partial frame's length, 0 while it is unknown, and how much of it has arrived. */
  int32_t length() const { return state_ == State::Between ? 0 : length_; }
  int32_t filled() const { return state_ == State::Between ? stashed_ : filled_; }
  /** Valid after Received::BadLength. */
  int32_t rejected_length() const { return length_; }
  /** The number of complete frames, which tells one partial frame from the next. */
  uint32_t frames() const { return frames_; }
  /** From now on frames may have the full length. */
  void trust() { is_trusted_ = true; }
  /** One frame may be shorter than FRAME_BYTES_MIN: a SASL token without a request header. */
  void expect_token() { expects_token_ = true; }
  /** Continues the frame at `place`, and takes over one hold on that block. */
  void move_to(int32_t place, Intake& intake);
  /** Drops the partial frame. */
  void drop();

 private:
  enum class State : uint8_t { Between, Placed, Waiting };

  Received receive_placed(int descriptor, TlsStream* tls, int32_t connection, Intake& intake, int32_t bytes_max);
  /**
   * How much to receive into the window at once. Frames are mostly as long as the previous one. If such a frame would
   * not fit, only its beginning is received, since that must be moved.
   */
  int32_t room_for_next() const;
  void finish(int32_t place, int32_t length, int32_t connection, Intake& intake);
  Received split(int32_t start, int32_t end, int32_t connection, Intake& intake);
  void stash(const uint8_t* bytes, int32_t length);
  void clear_stash();

  ReceiveWindow& window_;
  State state_ = State::Between;
  bool is_trusted_ = false;
  bool expects_token_ = false;
  bool is_need_reported_ = false;  // EVENT_NEED was reported
  uint32_t frames_ = 0;
  int32_t stashed_ = 0;
  uint8_t* stash_ = nullptr;
  int32_t place_ = 0;   // the frame's offset, after its prefix
  int32_t length_ = 0;  // the whole frame's length
  int32_t filled_ = 0;  // received so far
  int32_t last_length_ = 0;  // the previous frame's length
  int32_t last_received_ = RECEIVE_BYTES_MAX;
};

}  // namespace millrace
