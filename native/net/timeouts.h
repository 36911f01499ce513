// Connection timeouts: for the first request, for progress of a partial frame, and for idleness.
//
// Owned by one reactor, on its thread. Deadlines are checked in sweeps, at most one a second and none before the
// earliest deadline. So no connection has a timer, and an idle one costs only its table entry. In between, only the
// time of a connection's last byte is recorded.
//
// Invariants: due_ms() is not later than the first deadline of any connection. No connection times out for time in
//             which it was not read (paused, no memory), nor in a sweep that was late itself.
#pragma once

#include <cstdint>
#include <vector>

#include "net/frame_input.h"

namespace millrace {

constexpr uint64_t NEVER_MS = UINT64_MAX;

/** The timeout state of one connection. */
struct Watched {
  uint64_t added_ms = 0;
  uint64_t active_ms = 0;  // when bytes were last received or sent
  uint64_t sent_ms = 0;  // when bytes were last sent
  uint64_t marked_ms = NEVER_MS;  // when the partial frame's current interval began
  uint32_t marked_frame = 0;
  int32_t marked_bytes = 0;
  bool is_trusted = false;
};

enum class Verdict { Ok, NoRequest, SlowFrame, Idle };

class Timeouts {
 public:
  void set_limits(uint64_t first_frame_ms, uint64_t progress_ms, uint64_t idle_ms) {
    first_frame_ms_ = first_frame_ms;
    progress_ms_ = progress_ms;
    idle_ms_ = idle_ms;
  }

  void add(int32_t number, Watched& watched, uint64_t now_ms);
  void remove(int32_t number) { due_ms_[number] = NEVER_MS; }
  /** Called when the connection has a new partial frame, or may be read again in the middle of one. */
  void on_begun(int32_t number, uint64_t now_ms) { bring_forward(number, now_ms + progress_ms_); }
  /** Called when frames wait for memory. Partial frames that make no progress must then release theirs sooner. */
  void on_short(uint64_t now_ms);

  /** When the next sweep is due. */
  uint64_t due_ms() const { return sweep_ms_; }

  /** Calls `visit(number)` for each connection that may be overdue. The visitor calls judge(). */
  template <typename Visit>
  void sweep(uint64_t now_ms, bool is_short, Visit visit);

  /** `is_read` says that the socket is being read, so that missing bytes are the client's delay. */
  Verdict judge(Watched& watched, const FrameInput& input, bool is_read, uint64_t now_ms);

 private:
  void bring_forward(int32_t number, uint64_t due_ms);

  uint64_t first_frame_ms_ = NEVER_MS;
  uint64_t progress_ms_ = NEVER_MS;
  uint64_t idle_ms_ = NEVER_MS;
  std::vector<uint64_t> due_ms_;  // by connection number
  uint64_t sweep_ms_ = NEVER_MS;
  uint64_t next_ms_ = NEVER_MS;  // the next deadline of the connection that is judged
  bool is_late_ = false;
  bool is_short_ = false;
};

/** The shortest interval between two sweeps. */
constexpr uint64_t SWEEP_MS = 1000;

template <typename Visit>
void Timeouts::sweep(uint64_t now_ms, bool is_short, Visit visit) {
  if (now_ms < sweep_ms_) return;
  is_late_ = now_ms - sweep_ms_ > SWEEP_MS;
  is_short_ = is_short;
  uint64_t next = NEVER_MS;
  for (size_t number = 0; number < due_ms_.size(); number++) {
    uint64_t& due = due_ms_[number];
    if (due == NEVER_MS) continue;
    if (due <= now_ms || is_short) {
      next_ms_ = NEVER_MS;
      visit(static_cast<int32_t>(number));
      // The visit may have removed the connection.
      if (due != NEVER_MS) due = next_ms_;
    }
    if (due < next) next = due;
  }
  sweep_ms_ = next == NEVER_MS || next > now_ms + SWEEP_MS ? next : now_ms + SWEEP_MS;
}

}  // namespace millrace
