// A reactor's connections: how they open and close, their epoll interest, and their timeouts.
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "border.h"
#include "net/address.h"
#include "net/reactor.h"

namespace millrace {

void close_descriptor(int& descriptor) {
  if (descriptor >= 0) ::close(descriptor);
  descriptor = -1;
}

/** connect(address: string, port: number): number */
Napi::Value Reactor::connect(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const std::string text = text_of(info[0]);
  int32_t port = -1;
  napi_get_value_int32(env, info[1], &port);
  const auto fail = [&](int error) {
    throw_system_error(env, "connect", error);
    return Napi::Value();
  };
  sockaddr_in6 peer{};
  if (!parse_address(text, port, peer)) return fail(EINVAL);
  if (is_closed_) return fail(EBADF);
  if (is_full()) return fail(ENOBUFS);
  const int descriptor = open_outbound_socket(peer);
  if (descriptor < 0) return fail(errno);
  const int connect_error = begin_connecting(descriptor, peer);
  const int32_t number = take_in(descriptor, peer, lanes_[1], true);
  if (number < 0) {
    const int error = errno;
    ::close(descriptor);
    return fail(error);
  }
  if (connect_error != 0) {
    Connection& connection = *connections_[number];
    close_socket(connection);
    connection.is_reported = true;
    intake_.events.put_later(EVENT_CLOSED, number, CLOSED_BY_ERROR, connect_error);
    ring_self();
  }
  return Napi::Number::New(env, number);
}

bool Reactor::is_full() const {
  return free_numbers_.empty() && static_cast<int32_t>(connections_.size()) >= connections_max_;
}

/** Returns the number of the new connection, or -1 if epoll rejects it. */
int32_t Reactor::take_in(int descriptor, const sockaddr_in6& peer, Lane& lane, bool is_trusted) {
  const int yes = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  // A loss-based congestion control makes sendfile over loopback cost less than half. If that is not allowed, and for
  // every connection over a network, the operator's choice stays.
  if (is_loopback(peer) && setsockopt(descriptor, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5) != 0) {
    setsockopt(descriptor, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
  }
  const bool is_fresh = free_numbers_.empty();
  const int32_t number = is_fresh ? static_cast<int32_t>(connections_.size()) : free_numbers_.back();
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = static_cast<uint64_t>(number);
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) != 0) return -1;
  auto connection = std::make_unique<Connection>(descriptor, lane, held_output_bytes_);
  connection->interest = EPOLLIN;
  connection->peer = peer;
  if (is_trusted) connection->trust();
  if (is_fresh) {
    connections_.push_back(std::move(connection));
  } else {
    free_numbers_.pop_back();
    connections_[number] = std::move(connection);
  }
  timeouts_.add(number, connections_[number]->watched, now_ns() / 1'000'000);
  set_deadline(WAIT_UNCHANGED);
  return number;
}

Reactor::Connection* Reactor::find(int32_t number) const {
  if (number < 0 || static_cast<size_t>(number) >= connections_.size()) return nullptr;
  return connections_[number].get();
}

/** Like `find`, for a number that may belong to another connection by now. */
Reactor::Connection* Reactor::find_in(const Lane& lane, int32_t number) const {
  Connection* connection = find(number);
  return connection != nullptr && &connection->lane == &lane ? connection : nullptr;
}

bool Reactor::assign(int32_t number, Connection& connection, int32_t offset) {
  ReceiveWindow& window = connection.lane.window;
  if (connection.is_reported) {
    if (!window.is_run_of_blocks(offset, 1)) return false;
    window.release(offset);
    return true;
  }
  FrameInput& input = connection.input;
  if (!input.needs_assignment() || !window.is_run_of_blocks(offset, input.length())) return false;
  input.move_to(offset, intake_);
  update_interest(number, connection);
  return true;
}

bool Reactor::wants_input(const Connection& connection) const {
  const bool is_wanted = !connection.is_reported && !connection.is_paused && !connection.output.is_high;
  return is_wanted && !connection.is_starved && !connection.input.is_waiting();
}

void Reactor::update_interest(int32_t number, Connection& connection) {
  uint32_t interest = 0;
  if (wants_input(connection)) interest |= EPOLLIN;
  if (connection.output.is_blocked()) interest |= EPOLLOUT;
  if (connection.descriptor < 0 || interest == connection.interest) return;
  // Time in which the socket is not read is not the client's delay.
  if ((interest & EPOLLIN) == 0) connection.watched.marked_ms = NEVER_MS;
  else if ((connection.interest & EPOLLIN) == 0 && connection.input.is_begun()) timeouts_.on_begun(number, now_ms_);
  connection.interest = interest;
  epoll_event event{};
  event.events = interest;
  event.data.u64 = static_cast<uint64_t>(number);
  epoll_ctl(epoll_, EPOLL_CTL_MOD, connection.descriptor, &event);
  note_held_input(number, connection);
}

/** Input that a TLS stream has already taken from the socket raises no event, so the next poll reads it unasked. */
void Reactor::note_held_input(int32_t number, Connection& connection) {
  if (connection.tls == nullptr || connection.is_holding || !connection.tls->holds_input()) return;
  if ((connection.interest & EPOLLIN) == 0) return;
  connection.is_holding = true;
  if (holding_.empty()) ring_self();
  holding_.push_back(number);
}

void Reactor::receive_held_input() {
  receiving_.swap(holding_);
  for (const int32_t number : receiving_) {
    Connection* connection = find(number);
    if (connection == nullptr || !connection->is_holding) continue;
    connection->is_holding = false;
    if (connection->descriptor >= 0 && (connection->interest & EPOLLIN) != 0) receive(number, *connection);
  }
  receiving_.clear();
}

/** Ends the input: no more frames come. */
void Reactor::end_input(int32_t number, Connection& connection, int32_t reason, int32_t error) {
  connection.input.drop();
  if (!connection.is_reported) intake_.events.put(EVENT_CLOSED, number, reason, error);
  connection.is_reported = true;
  update_interest(number, connection);
}

/**
 * Removes the socket from epoll first. A child process that is being spawned may share it for a moment, and then
 * closing it would not end its events.
 */
void Reactor::close_socket(Connection& connection) {
  if (connection.descriptor >= 0) epoll_ctl(epoll_, EPOLL_CTL_DEL, connection.descriptor, nullptr);
  if (connection.tls != nullptr) connection.tls->say_goodbye();
  connection.tls = nullptr;
  close_descriptor(connection.descriptor);
}

/** Ends both input and output. */
void Reactor::shut(int32_t number, Connection& connection, int32_t reason, int32_t error) {
  close_socket(connection);
  connection.output.drop(number, intake_.events);
  end_input(number, connection, reason, error);
}

/** Closes a connection that does not read its responses, because memory is short. */
void Reactor::evict(int32_t number, Connection& connection, int32_t ms) {
  if (connection.descriptor < 0 || !connection.output.is_blocked()) return;
  // The client may have read while this thread was busy.
  connection.output.unblock();
  settle(number, connection);
  if (connection.descriptor < 0 || !connection.output.is_blocked()) return;
  if (now_ms_ >= connection.watched.sent_ms + static_cast<uint64_t>(ms)) shut(number, connection, CLOSED_EVICTED, 0);
}

/** While all connections together hold too much output, closes the one with the most, so that those that read stay. */
void Reactor::bound_output() {
  while (held_output_bytes_ > held_output_bytes_max_) {
    int32_t greatest = -1;
    uint32_t most = 0;
    for (size_t number = 0; number < connections_.size(); number++) {
      const uint32_t held = connections_[number] == nullptr ? 0 : connections_[number]->output.copied_bytes();
      if (held <= most) continue;
      most = held;
      greatest = static_cast<int32_t>(number);
    }
    shut(greatest, *connections_[greatest], CLOSED_OUTPUT_OVERFLOW, 0);
  }
}

void Reactor::forget(int32_t number, Connection& connection) {
  close_socket(connection);
  connection.output.drop(number, intake_.events);
  connections_[number] = nullptr;
  timeouts_.remove(number);
  free_numbers_.push_back(number);
}

/** Detaches the connection, and returns its open file descriptor; -1 if it has input or output in flight. */
int Reactor::detach(int32_t number) {
  Connection* connection = find(number);
  if (connection == nullptr || connection->descriptor < 0 || connection->is_reported) return -1;
  // Events that are held back would name a number that may be another connection's by then.
  if (connection->input.is_begun() || !connection->output.is_empty() || intake_.events.holds_back()) return -1;
  if (connection->tls != nullptr && !connection->tls->is_idle()) return -1;
  const int descriptor = connection->descriptor;
  if (connection->tls != nullptr) park_tls_stream(descriptor, std::move(connection->tls));
  epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr);
  connection->descriptor = -1;
  forget(number, *connection);
  return descriptor;
}

void Reactor::touch(int32_t number, Connection& connection) {
  if (connection.is_touched) return;
  connection.is_touched = true;
  touched_.push_back(number);
}

// ---------------------------------------------------------------------------------------------------------------
// Time.

void Reactor::set_deadline(int32_t wait_ms) {
  if (wait_ms == WAIT_NONE) deadline_ns_ = NEVER;
  if (wait_ms >= 0) deadline_ns_ = now_ns() + static_cast<uint64_t>(wait_ms) * 1'000'000;
  const uint64_t sweep_ms = timeouts_.due_ms();
  const uint64_t due_ns = sweep_ms == NEVER_MS ? deadline_ns_ : std::min(deadline_ns_, sweep_ms * 1'000'000);
  // A timer that fires too early is rearmed then. Most deadlines are postponed before they come, which costs no call.
  if (due_ns >= armed_ns_) return;
  armed_ns_ = due_ns;
  itimerspec when{};
  when.it_value.tv_sec = static_cast<time_t>(armed_ns_ / 1'000'000'000);
  when.it_value.tv_nsec = static_cast<long>(armed_ns_ % 1'000'000'000);
  timerfd_settime(timer_, TFD_TIMER_ABSTIME, &when, nullptr);
}

/** Called after a receive, which may have left a partial frame. */
void Reactor::note_begun(int32_t number, Connection& connection) {
  // A client that only sends and never reads counts as idle.
  if (!connection.output.is_blocked()) connection.watched.active_ms = now_ms_;
  const bool is_begun = connection.input.is_begun();
  if (is_begun && !connection.is_timed) timeouts_.on_begun(number, now_ms_);
  connection.is_timed = is_begun;
}

void Reactor::sweep() {
  bool is_short = false;
  for (const Lane& lane : lanes_) is_short = is_short || !lane.starved.empty() || !lane.waiting.empty();
  timeouts_.sweep(now_ms_, is_short, [this](int32_t number) { judge(number); });
}

void Reactor::judge(int32_t number) {
  Connection& connection = *connections_[number];
  const bool is_read = (connection.interest & EPOLLIN) != 0;
  switch (timeouts_.judge(connection.watched, connection.input, is_read, now_ms_)) {
    case Verdict::Ok:
      return;
    case Verdict::NoRequest:
      return shut(number, connection, CLOSED_NO_REQUEST, 0);
    case Verdict::SlowFrame:
      return shut(number, connection, CLOSED_SLOW_FRAME, 0);
    case Verdict::Idle:
      // The client does not read its responses, perhaps because it is gone without closing.
      if (connection.output.is_blocked()) return shut(number, connection, CLOSED_SLOW_READER, 0);
      if (!connection.is_reported) intake_.events.put(EVENT_IDLE, number, 0, 0);
  }
}

}  // namespace millrace
