#include "net/reactor.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "border.h"
#include "net/address.h"

namespace millrace {

constexpr int32_t SEND_WORDS = 8;
constexpr int32_t SEND_BYTES = 1;
constexpr int32_t SEND_LEASED = 2;
constexpr int32_t SEND_FILE = 3;
constexpr int32_t SEND_CLOSE = 4;
constexpr int32_t SEND_FORGET = 5;
constexpr int32_t SEND_ASSIGN = 6;
constexpr int32_t SEND_PAUSE = 7;
constexpr int32_t SEND_RESUME = 8;
constexpr int32_t SEND_TRUST = 9;
constexpr int32_t SEND_EVICT = 10;
constexpr int32_t SEND_EXPECT_TOKEN = 11;

constexpr int32_t ADD_TRUSTED = 1;
constexpr int32_t ADD_TLS = 2;
constexpr int32_t ADD_OUTBOUND = 4;
constexpr int32_t ADD_UNHURRIED = 8;

constexpr int EPOLL_EVENTS_MAX = 256;
/** How long bytes that were seen in the page cache are assumed to stay there. */
constexpr uint64_t CACHED_MS = 1000;
// ---------------------------------------------------------------------------------------------------------------
// The border.

Napi::Function Reactor::define(Napi::Env env) {
  return DefineClass(env, "Reactor",
                     {InstanceMethod<&Reactor::add>("add"), InstanceMethod<&Reactor::connect>("connect"),
                      InstanceMethod<&Reactor::close>("close"),
                      InstanceMethod<&Reactor::release>("release"), InstanceMethod<&Reactor::peer>("peer"),
                      InstanceAccessor<&Reactor::doorbell>("doorbell")});
}

Reactor::Reactor(const Napi::CallbackInfo& info) : Napi::ObjectWrap<Reactor>(info) {
  if (is_terminating(*this)) return;
  const Napi::Env env = info.Env();
  if (!info[0].IsObject() || !info[1].IsFunction() || !take_tables(info[0].As<Napi::Object>())) {
    if (!env.IsExceptionPending()) Napi::TypeError::New(env, "reactor: bad tables").ThrowAsJavaScriptException();
    return;
  }
  on_tick_ = Napi::Persistent(info[1].As<Napi::Function>());
  bind_method<&Reactor::flush>(*this, "flush");
  bind_method<&Reactor::wake>(*this, "wake");
  if (start(env)) return;
  const int error = errno;
  close_descriptor(epoll_);
  close_descriptor(doorbell_);
  close_descriptor(timer_);
  throw_system_error(env, "epoll", error);
}

Reactor::~Reactor() = default;

bool Reactor::take_tables(const Napi::Object& tables) {
  const Napi::Env env = tables.Env();
  const auto words = [&](const char* name, size_t length_min) {
    const Napi::Value value = tables.Get(name);
    const Words<int32_t> found = int32_words(env, value);
    if (!found || found.length < length_min) return Words<int32_t>();
    held_tables_.push_back(Napi::Persistent(value.As<Napi::Object>()));
    return found;
  };
  const auto number = [&](const char* name) { return integer_of(tables.Get(name)); };

  if (!arenas_.hold(env, tables.Get("arenas"))) return false;
  own_ = static_cast<int32_t>(number("own"));
  const Span* own = arenas_.find(own_);
  const int64_t block_bytes = number("blockBytes");
  // Offsets travel in signed words, and a block must serve a few receives.
  if (own == nullptr || own->length > INT32_MAX || block_bytes < 2 * RECEIVE_BYTES_MIN || block_bytes > INT32_MAX) return false;
  const Words<int32_t> holders = words("blockHolders", (own->length + block_bytes - 1) / block_bytes);
  const Words<int32_t> window = words("window", WINDOW_WORDS);
  const Words<int32_t> opened_window = words("openedWindow", WINDOW_WORDS);
  const Words<int32_t> events = words("events", 2 * EVENT_ROWS_MIN * EVENT_WORDS);
  const Words<int32_t> counters = words("counters", COUNTER_WORDS);
  sends_ = words("sends", SEND_WORDS);
  if (!holders || !window || !opened_window || !events || !counters || !sends_) return false;

  const int64_t frame_bytes_max = number("frameBytesMax");
  const int64_t output_bytes_max = number("outputBytesMax");
  const int64_t output_bytes_high = number("outputBytesHigh");
  const int64_t held_output_bytes_max = number("heldOutputBytesMax");
  const int64_t connections_max = number("connectionsMax");
  const int64_t first_frame_bytes_max = number("firstFrameBytesMax");
  const int64_t first_frame_ms = number("firstFrameMs");
  const int64_t progress_ms = number("progressMs");
  const int64_t idle_ms = number("idleMs");
  for (const int64_t limit : {frame_bytes_max, output_bytes_max, output_bytes_high, connections_max,
                              first_frame_bytes_max, first_frame_ms, progress_ms, idle_ms}) {
    if (limit < 0 || limit > INT32_MAX) return false;
  }
  if (held_output_bytes_max < 0) return false;
  for (Lane& lane : lanes_) {
    int32_t* table = &lane == &lanes_[0] ? window.data : opened_window.data;
    lane.window.attach(own->data, static_cast<int32_t>(own->length), holders.data, static_cast<int32_t>(block_bytes), table);
  }
  request_huge_pages(*own);
  intake_.events.attach(events.data, events.length);
  intake_.frame_bytes_max = static_cast<int32_t>(frame_bytes_max);
  intake_.first_frame_bytes_max = static_cast<int32_t>(first_frame_bytes_max);
  timeouts_.set_limits(first_frame_ms, progress_ms, idle_ms);
  counter_words_ = counters.data;
  is_ring_wanted_ = is_true(tables.Get("isRingWanted"));
  owns_thread_ = is_true(tables.Get("ownsThread"));
  output_bytes_max_ = static_cast<uint32_t>(output_bytes_max);
  output_bytes_high_ = static_cast<uint32_t>(output_bytes_high);
  held_output_bytes_max_ = static_cast<uint64_t>(held_output_bytes_max);
  connections_max_ = static_cast<int32_t>(connections_max);
  return adopt_windows();
}

Napi::Value Reactor::add(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  int32_t descriptor = -1;
  napi_get_value_int32(env, info[0], &descriptor);
  int32_t flags = 0;
  napi_get_value_int32(env, info[1], &flags);
  std::unique_ptr<TlsStream> tls = (flags & ADD_TLS) != 0 ? take_tls_stream(descriptor) : nullptr;
  int type;
  socklen_t type_length = sizeof type;
  const bool is_socket = getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &type_length) == 0;
  const auto fail = [&](const char* syscall, int error) {
    if (is_socket) ::close(descriptor);
    throw_system_error(env, syscall, error);
    return Napi::Value();
  };
  if (!is_socket) return fail("getsockopt", errno);
  if (is_closed_) return fail("add", EBADF);
  if (is_full()) return fail("add", ENOBUFS);
  if ((flags & ADD_TLS) != 0 && tls == nullptr) return fail("add", EPROTO);
  if (type != SOCK_STREAM) return fail("add", ESOCKTNOSUPPORT);
  int yes = 1;
  if (ioctl(descriptor, FIONBIO, &yes) != 0) return fail("ioctl", errno);
  sockaddr_in6 peer{};
  socklen_t peer_length = sizeof peer;
  getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &peer_length);
  const int32_t number = take_in(descriptor, peer, lanes_[(flags & ADD_OUTBOUND) != 0], (flags & ADD_TRUSTED) != 0);
  if (number < 0) return fail("epoll_ctl", errno);
  if ((flags & ADD_UNHURRIED) != 0) connections_[number]->watched.is_trusted = true;
  connections_[number]->tls = std::move(tls);
  note_held_input(number, *connections_[number]);
  return Napi::Number::New(env, number);
}

Napi::Value Reactor::flush(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  int32_t send_count = 0;
  int32_t wait_ms = WAIT_UNCHANGED;
  napi_get_value_int32(env, info[0], &send_count);
  napi_get_value_int32(env, info[1], &wait_ms);
  if (is_closed_) return Napi::Number::New(env, 0);

  intake_.events.restart();
  const char* problem = nullptr;
  if (send_count < 0 || static_cast<size_t>(send_count) > sends_.length / SEND_WORDS) problem = "reactor: bad send count";
  if (!adopt_windows()) problem = "reactor: bad window";
  for (int32_t index = 0; problem == nullptr && index < send_count; index++) {
    if (!carry_out(sends_.data + size_t{SEND_WORDS} * index)) problem = "reactor: bad send row";
  }
  send_together();
  for (const int32_t number : touched_) {
    // The connection may have been forgotten since it was touched.
    Connection* connection = find(number);
    if (connection != nullptr && connection->is_touched) settle(number, *connection);
  }
  touched_.clear();
  bound_output();
  for (Lane& lane : lanes_) resume_receiving(lane);
  set_deadline(wait_ms);
  if (were_windows_used_up() || intake_.events.holds_back()) ring_self();
  intake_.counters.publish(counter_words_);
  if (problem != nullptr) Napi::RangeError::New(env, problem).ThrowAsJavaScriptException();
  return Napi::Number::New(env, intake_.events.rows());
}

/** release(connection: number): number */
Napi::Value Reactor::release(const Napi::CallbackInfo& info) {
  int32_t number = -1;
  napi_get_value_int32(info.Env(), info[0], &number);
  return Napi::Number::New(info.Env(), detach(number));
}

/** peer(connection: number): string */
Napi::Value Reactor::peer(const Napi::CallbackInfo& info) {
  int32_t number = -1;
  napi_get_value_int32(info.Env(), info[0], &number);
  const Connection* connection = find(number);
  return Napi::String::New(info.Env(), connection == nullptr ? "" : format_address(connection->peer, true));
}

Napi::Value Reactor::doorbell(const Napi::CallbackInfo& info) { return Napi::Number::New(info.Env(), doorbell_); }

void Reactor::wake(const Napi::CallbackInfo&) {
  if (!is_closed_) ring_self();
}

void Reactor::close(const Napi::CallbackInfo&) { tear_down(); }

// ---------------------------------------------------------------------------------------------------------------
// The poll.

bool Reactor::start(Napi::Env env) {
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  doorbell_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  timer_ = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
  if (epoll_ < 0 || doorbell_ < 0 || timer_ < 0) return false;
  epoll_event event{};
  // Edge-triggered, so each ring is reported once and the count need not be read.
  event.events = EPOLLIN | EPOLLET;
  event.data.u64 = TAG_DOORBELL;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, doorbell_, &event) != 0) return false;
  event.events = EPOLLIN;
  event.data.u64 = TAG_TIMER;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, timer_, &event) != 0) return false;

  reads_.open(doorbell_);
  uv_loop_t* loop;
  napi_get_uv_event_loop(env, &loop);
  if (!join_loop(loop)) return false;
  napi_add_async_cleanup_hook(
      env, [](napi_async_cleanup_hook_handle, void* self) { static_cast<Reactor*>(self)->tear_down(); }, this,
      &cleanup_hook_);
  is_closed_ = false;
  Ref();
  return true;
}

void Reactor::tear_down() {
  if (is_closed_) return;
  is_closed_ = true;
  reads_.close();
  receive_ring_.reset();
  send_ring_.reset();
  for (std::unique_ptr<Connection>& connection : connections_) {
    if (connection == nullptr) continue;
    connection->input.drop();
    close_descriptor(connection->descriptor);
  }
  adopt_windows();
  for (Lane& lane : lanes_) lane.window.give_up_all();
  connections_.clear();
  held_tables_.clear();
  arenas_.release();
  leave_loop([](uv_handle_t* handle) {
    Reactor* self = static_cast<Reactor*>(handle->data);
    if (--self->open_handles_ > 0) return;
    close_descriptor(self->epoll_);
    close_descriptor(self->doorbell_);
    close_descriptor(self->timer_);
    // The callback refers to this object's owner, so neither could ever be collected while it is held.
    self->on_tick_.Reset();
    const napi_async_cleanup_hook_handle hook = self->cleanup_hook_;
    self->Unref();
    // This comes last, because the environment may end now, and this object with it.
    napi_remove_async_cleanup_hook(hook);
  });
}

/** Waits for at most `timeout_ms`, or without a limit for -1. Returns whether libuv's own set has events. */
bool Reactor::poll(int timeout_ms) {
  if (is_closed_) return false;
  bool is_due = std::exchange(is_rung_, false);
  bool is_loop_ready = false;
  epoll_event ready[EPOLL_EVENTS_MAX];
  const int ready_count = epoll_wait(epoll_, ready, EPOLL_EVENTS_MAX, is_due ? 0 : timeout_ms);
  intake_.events.restart();
  adopt_windows();
  for (Lane& lane : lanes_) lane.was_open = lane.window.is_open();
  now_ms_ = now_ns() / 1'000'000;
  if (is_ring_wanted_ && ready_count >= RECEIVED_TOGETHER_MIN) receive_small_senders({ready, static_cast<size_t>(ready_count)});
  for (int index = 0; index < ready_count; index++) {
    const uint64_t tag = ready[index].data.u64;
    if (tag == TAG_DOORBELL) {
      is_due = true;
    } else if (tag == TAG_LOOP) {
      is_loop_ready = true;
    } else if (tag == TAG_TIMER) {
      // The timer may fire before a deadline that has been postponed since: see set_deadline.
      uint64_t count;
      if (read(timer_, &count, sizeof count) > 0) armed_ns_ = NEVER;
    } else {
      handle_socket(static_cast<int32_t>(tag), ready[index].events);
    }
  }
  if (!holding_.empty()) receive_held_input();
  if (is_due) resume_sending();
  sweep();
  if (deadline_ns_ != NEVER && now_ns() >= deadline_ns_) {
    deadline_ns_ = NEVER;
    is_due = true;
  }
  set_deadline(WAIT_UNCHANGED);
  const int32_t rows = intake_.events.rows();
  const bool has_tick = were_windows_used_up() || is_due || rows > 0;
  if (has_tick) intake_.counters.ticks++;
  intake_.counters.publish(counter_words_);
  if (has_tick) call_tick(rows);
  return is_loop_ready;
}

void Reactor::handle_socket(int32_t number, uint32_t events) {
  Connection& connection = *connections_[number];
  if ((events & EPOLLOUT) != 0) {
    connection.output.unblock();
    if (now_ms_ > connection.watched.sent_ms + CACHED_MS) connection.output.forget_cached();
    settle(number, connection);
    if (connection.descriptor < 0) return;
  }
  if ((connection.interest & EPOLLIN) != 0) {
    // A connection with held input gets its one receive later in this poll.
    if ((events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0 && !connection.is_holding) receive(number, connection);
  } else if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    // The socket is not being read, so no receive would report the error.
    int error = 0;
    socklen_t length = sizeof error;
    getsockopt(connection.descriptor, SOL_SOCKET, SO_ERROR, &error, &length);
    shut(number, connection, CLOSED_BY_ERROR, error);
  }
}

void Reactor::receive(int32_t number, Connection& connection) {
  const Received received = connection.input.receive(connection.descriptor, connection.tls.get(), number, intake_);
  on_received(number, connection, received, errno);
}

void Reactor::on_received(int32_t number, Connection& connection, Received received, int error) {
  note_held_input(number, connection);
  if (received == Received::Bytes || received == Received::Waiting) note_begun(number, connection);
  switch (received) {
    case Received::Bytes:
    case Received::Nothing:
    case Received::NoRows:
      return;
    case Received::NoWindow:
      // The socket is level-triggered, so left alone it would wake the loop again and again. But if the window only ran
      // out in this poll, the flush that follows may well refill it.
      if (connection.lane.was_open) return;
      connection.is_starved = true;
      timeouts_.on_short(now_ms_);
      connection.lane.starved.push_back(number);
      return update_interest(number, connection);
    case Received::Waiting:
      if (!connection.input.needs_assignment()) {
        connection.lane.waiting.push_back(number);
        // Only a tick brings a spare block, and nothing else may cause one.
        ring_self();
      }
      timeouts_.on_short(now_ms_);
      return update_interest(number, connection);
    case Received::End:
      return end_input(number, connection, CLOSED_BY_PEER, 0);
    case Received::BadLength:
      return shut(number, connection, CLOSED_BAD_FRAME_LENGTH, connection.input.rejected_length());
    case Received::Failed:
      return shut(number, connection, CLOSED_BY_ERROR, error);
  }
}

void Reactor::call_tick(int32_t rows) {
  const Napi::Env env = Env();
  const Napi::HandleScope scope(env);
  napi_value count;
  napi_value ignored;
  napi_create_int32(env, rows, &count);
  // Runs microtasks and process.nextTick after the callback, as every entry from the loop does.
  const napi_status status =
      napi_make_callback(env, nullptr, env.Global(), on_tick_.Value(), 1, &count, &ignored);
  if (status != napi_pending_exception) return;
  napi_value thrown;
  if (napi_get_and_clear_last_exception(env, &thrown) == napi_ok) napi_fatal_exception(env, thrown);
}

// ---------------------------------------------------------------------------------------------------------------
// The flush.

/** Carries out one row of `sends`. Returns false for a row that only a bug in the caller can produce. */
bool Reactor::carry_out(const int32_t* row) {
  const int32_t number = row[1];
  Connection* connection = find(number);
  if (connection == nullptr) return false;
  switch (row[0]) {
    case SEND_BYTES:
    case SEND_LEASED:
    case SEND_FILE:
      return push_output(row, *connection, number);
    case SEND_CLOSE:
      settle(number, *connection);
      shut(number, *connection, CLOSED_BY_US, 0);
      return true;
    case SEND_FORGET:
      if (!connection->is_reported) return false;
      settle(number, *connection);
      forget(number, *connection);
      return true;
    case SEND_TRUST:
      connection->trust();
      return true;
    case SEND_EXPECT_TOKEN:
      connection->input.expect_token();
      return true;
    case SEND_ASSIGN:
      return assign(number, *connection, row[2]);
    case SEND_EVICT:
      evict(number, *connection, row[2]);
      return true;
    case SEND_PAUSE:
    case SEND_RESUME:
      connection->is_paused = row[0] == SEND_PAUSE;
      touch(number, *connection);
      return true;
    default:
      return false;
  }
}

bool Reactor::push_output(const int32_t* row, Connection& connection, int32_t number) {
  OutputQueue& output = connection.output;
  if (row[0] == SEND_FILE) {
    const int64_t position = (int64_t{row[4]} << 32) | static_cast<uint32_t>(row[3]);
    if (row[5] < 0 || position < 0) return false;
    output.push_file({row[2], position, static_cast<uint32_t>(row[5])}, row[7]);
  } else {
    const Span* arena = arenas_.find(row[0] == SEND_BYTES ? own_ : row[2]);
    const uint32_t offset = static_cast<uint32_t>(row[3]);
    const uint32_t length = static_cast<uint32_t>(row[4]);
    if (arena == nullptr || row[4] < 0 || !arena->holds(offset, length)) return false;
    if (row[0] == SEND_BYTES) {
      output.push_bytes(arena->data + offset, length);
    } else {
      output.push_leased(arena->data + offset, length, row[7]);
    }
  }
  touch(number, connection);
  return true;
}

/** Takes over the blocks that JavaScript has put into the tables. Returns false if a span is not within one block. */
bool Reactor::adopt_windows() {
  bool is_valid = true;
  for (Lane& lane : lanes_) is_valid = lane.window.adopt() && is_valid;
  return is_valid;
}

/** Whether a block was given up since the last call. */
bool Reactor::were_windows_used_up() {
  bool was_used_up = false;
  for (Lane& lane : lanes_) was_used_up = lane.window.was_used_up() || was_used_up;
  return was_used_up;
}

/** Resumes the connections that have waited for the window. */
void Reactor::resume_receiving(Lane& lane) {
  ReceiveWindow& window = lane.window;
  size_t still_waiting = 0;
  for (size_t index = 0; index < lane.waiting.size(); index++) {
    const int32_t number = lane.waiting[index];
    Connection* connection = find_in(lane, number);
    if (connection == nullptr || !connection->input.is_waiting()) continue;
    const int32_t place = window.reserve(connection->input.length());
    if (place >= 0) {
      connection->input.move_to(place, intake_);
      update_interest(number, *connection);
      continue;
    }
    // Neither block has room. The first in line fits the fresh one that JavaScript puts in at its next flush.
    if (still_waiting == 0) window.give_up_current();
    lane.waiting[still_waiting++] = number;
  }
  lane.waiting.resize(still_waiting);

  if (!window.is_open()) return;
  for (const int32_t number : lane.starved) {
    Connection* connection = find_in(lane, number);
    if (connection == nullptr || !connection->is_starved) continue;
    connection->is_starved = false;
    update_interest(number, *connection);
  }
  lane.starved.clear();
}

// ---------------------------------------------------------------------------------------------------------------

/** ringDoorbell(doorbell: number): void */
static void ring_doorbell(const Napi::CallbackInfo& info) {
  const uint64_t one = 1;
  int32_t doorbell = -1;
  napi_get_value_int32(info.Env(), info[0], &doorbell);
  // A full eventfd (EAGAIN) has rung already.
  (void)!write(doorbell, &one, sizeof one);
}

void register_reactor(Napi::Env env, Napi::Object exports) {
  exports.Set("Reactor", Reactor::define(env));
  exports.Set("ringDoorbell", Napi::Function::New<ring_doorbell>(env, "ringDoorbell"));
  export_constants(exports, {{"EVENT_WORDS", EVENT_WORDS},
                             {"EVENT_FRAME", EVENT_FRAME},
                             {"EVENT_CLOSED", EVENT_CLOSED},
                             {"EVENT_NEED", EVENT_NEED},
                             {"EVENT_SENT", EVENT_SENT},
                             {"EVENT_IDLE", EVENT_IDLE},
                             {"CLOSED_BY_PEER", CLOSED_BY_PEER},
                             {"CLOSED_BY_ERROR", CLOSED_BY_ERROR},
                             {"CLOSED_BAD_FRAME_LENGTH", CLOSED_BAD_FRAME_LENGTH},
                             {"CLOSED_BY_US", CLOSED_BY_US},
                             {"CLOSED_OUTPUT_OVERFLOW", CLOSED_OUTPUT_OVERFLOW},
                             {"CLOSED_NO_REQUEST", CLOSED_NO_REQUEST},
                             {"CLOSED_SLOW_FRAME", CLOSED_SLOW_FRAME},
                             {"CLOSED_SLOW_READER", CLOSED_SLOW_READER},
                             {"CLOSED_EVICTED", CLOSED_EVICTED},
                             {"SEND_WORDS", SEND_WORDS},
                             {"SEND_BYTES", SEND_BYTES},
                             {"SEND_LEASED", SEND_LEASED},
                             {"SEND_FILE", SEND_FILE},
                             {"SEND_CLOSE", SEND_CLOSE},
                             {"SEND_FORGET", SEND_FORGET},
                             {"SEND_ASSIGN", SEND_ASSIGN},
                             {"SEND_PAUSE", SEND_PAUSE},
                             {"SEND_RESUME", SEND_RESUME},
                             {"SEND_TRUST", SEND_TRUST},
                             {"SEND_EVICT", SEND_EVICT},
                             {"SEND_EXPECT_TOKEN", SEND_EXPECT_TOKEN},
                             {"ADD_TRUSTED", ADD_TRUSTED},
                             {"ADD_UNHURRIED", ADD_UNHURRIED},
                             {"ADD_TLS", ADD_TLS},
                             {"ADD_OUTBOUND", ADD_OUTBOUND},
                             {"WINDOW_OFFSET", WINDOW_OFFSET},
                             {"WINDOW_END", WINDOW_END},
                             {"WINDOW_SPARE_OFFSET", WINDOW_SPARE_OFFSET},
                             {"WINDOW_SPARE_END", WINDOW_SPARE_END},
                             {"WINDOW_WORDS", WINDOW_WORDS},
                             {"COUNTER_TICKS", COUNTER_TICKS},
                             {"COUNTER_RECEIVE_CALLS", COUNTER_RECEIVE_CALLS},
                             {"COUNTER_SEND_CALLS", COUNTER_SEND_CALLS},
                             {"COUNTER_SENDFILE_CALLS", COUNTER_SENDFILE_CALLS},
                             {"COUNTER_RECEIVED_BYTES", COUNTER_RECEIVED_BYTES},
                             {"COUNTER_SENT_BYTES", COUNTER_SENT_BYTES},
                             {"COUNTER_SENDFILE_BYTES", COUNTER_SENDFILE_BYTES},
                             {"COUNTER_COPIED_OUTPUT_BYTES", COUNTER_COPIED_OUTPUT_BYTES},
                             {"COUNTER_MOVED_INPUT_BYTES", COUNTER_MOVED_INPUT_BYTES},
                             {"COUNTER_COLD_READ_BYTES", COUNTER_COLD_READ_BYTES},
                             {"COUNTER_COLD_READS", COUNTER_COLD_READS},
                             {"COUNTER_WORDS", COUNTER_WORDS},
                             {"WAIT_UNCHANGED", WAIT_UNCHANGED},
                             {"WAIT_NONE", WAIT_NONE}});
}

}  // namespace millrace
