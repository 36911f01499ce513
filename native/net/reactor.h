// One shard's sockets. The contract is in src/base/native/contract.ts.
//
// Owned by the thread that created it. One epoll set holds the sockets, the doorbell and the deadline timer, and
// reactor_loop.cc joins it to libuv's loop. Each poll receives, splits frames and writes rows, then calls JavaScript at
// most once. JavaScript's output comes back through flush().
//
// Teardown: close() or the end of the environment, whichever comes first, closes the sockets at once and the uv handles
// on the loop. JavaScript is never called after it. The object holds a reference to itself until libuv has closed the
// handles.
#pragma once

#include <napi.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <uv.h>

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "arena.h"
#include "clock.h"
#include "net/frame_input.h"
#include "net/output_queue.h"
#include "net/receive_ring.h"
#include "net/send_ring.h"
#include "net/timeouts.h"

namespace millrace {

constexpr int32_t CLOSED_BY_PEER = 0;
constexpr int32_t CLOSED_BY_ERROR = 1;
constexpr int32_t CLOSED_BAD_FRAME_LENGTH = 2;
constexpr int32_t CLOSED_BY_US = 3;
constexpr int32_t CLOSED_OUTPUT_OVERFLOW = 4;
constexpr int32_t CLOSED_NO_REQUEST = 5;
constexpr int32_t CLOSED_SLOW_FRAME = 6;
constexpr int32_t CLOSED_SLOW_READER = 7;
constexpr int32_t CLOSED_EVICTED = 8;

constexpr int32_t WAIT_UNCHANGED = -2;
constexpr int32_t WAIT_NONE = -1;
constexpr uint64_t NEVER = UINT64_MAX;

/** The epoll tags that are not connection numbers. */
constexpr uint64_t TAG_DOORBELL = UINT64_MAX;
constexpr uint64_t TAG_TIMER = UINT64_MAX - 1;
constexpr uint64_t TAG_LOOP = UINT64_MAX - 2;

/** With fewer connections to receive from, one call for each is as cheap. */
constexpr int RECEIVED_TOGETHER_MIN = 4;

void close_descriptor(int& descriptor);

/** A window, and the connections that wait for it. */
struct Lane {
  ReceiveWindow window;
  bool was_open = true;  // at the start of this poll
  std::vector<int32_t> starved;
  std::vector<int32_t> waiting;  // for a place in the window, first come first served
};

class Reactor : public Napi::ObjectWrap<Reactor> {
 public:
  static Napi::Function define(Napi::Env env);
  explicit Reactor(const Napi::CallbackInfo& info);
  ~Reactor() override;

 private:
  struct Connection {
    Connection(int descriptor, Lane& lane, uint64_t& held_output_bytes)
        : descriptor(descriptor), lane(lane), input(lane.window), output(held_output_bytes) {}

    int descriptor;
    Lane& lane;
    sockaddr_in6 peer{};      // or a sockaddr_in
    uint32_t interest = 0;   // the events registered with epoll
    bool is_reported = false;  // EVENT_CLOSED was reported
    bool is_paused = false;
    bool is_starved = false;  // left unread until the window has a block
    bool is_touched = false;  // is in `touched_`
    bool is_sending = false;  // has a message in the send ring
    bool is_timed = false;    // `timeouts_` knows of its partial frame
    bool is_holding = false;  // is in `holding_`
    Watched watched;
    std::unique_ptr<TlsStream> tls;  // null on a plaintext connection, and once the socket is closed
    FrameInput input;
    OutputQueue output;

    /** Called when the connection has sent a valid request. */
    void trust() {
      watched.is_trusted = true;
      input.trust();
    }
  };

  // The border.
  bool take_tables(const Napi::Object& tables);
  Napi::Value add(const Napi::CallbackInfo& info);
  Napi::Value connect(const Napi::CallbackInfo& info);
  Napi::Value flush(const Napi::CallbackInfo& info);
  void wake(const Napi::CallbackInfo& info);
  void close(const Napi::CallbackInfo& info);
  Napi::Value doorbell(const Napi::CallbackInfo& info);
  Napi::Value release(const Napi::CallbackInfo& info);
  Napi::Value peer(const Napi::CallbackInfo& info);

  // The loop.
  bool join_loop(uv_loop_t* loop);
  void take_turn();
  void leave_loop(uv_close_cb on_closed);
  void ring_self();

  // The poll.
  bool start(Napi::Env env);
  bool poll(int timeout_ms);
  void handle_socket(int32_t number, uint32_t events);
  void receive(int32_t number, Connection& connection);
  void receive_small_senders(std::span<epoll_event> ready);
  void on_received(int32_t number, Connection& connection, Received received, int error);
  void call_tick(int32_t rows);

  // The flush.
  bool carry_out(const int32_t* row);
  bool push_output(const int32_t* row, Connection& connection, int32_t number);
  void send_together();
  void settle(int32_t number, Connection& connection);
  bool adopt_windows();
  bool were_windows_used_up();
  void resume_receiving(Lane& lane);
  void resume_sending();
  void set_deadline(int32_t wait_ms);
  void note_begun(int32_t number, Connection& connection);
  void sweep();
  void judge(int32_t number);

  Connection* find(int32_t number) const;
  Connection* find_in(const Lane& lane, int32_t number) const;
  bool is_full() const;
  int32_t take_in(int descriptor, const sockaddr_in6& peer, Lane& lane, bool is_trusted);
  bool assign(int32_t number, Connection& connection, int32_t offset);
  bool wants_input(const Connection& connection) const;
  void update_interest(int32_t number, Connection& connection);
  void note_held_input(int32_t number, Connection& connection);
  void receive_held_input();
  void end_input(int32_t number, Connection& connection, int32_t reason, int32_t error);
  void close_socket(Connection& connection);
  void shut(int32_t number, Connection& connection, int32_t reason, int32_t error);
  void evict(int32_t number, Connection& connection, int32_t ms);
  void bound_output();
  void forget(int32_t number, Connection& connection);
  int detach(int32_t number);
  void touch(int32_t number, Connection& connection);
  void tear_down();

  ArenaTable arenas_;
  std::vector<Napi::ObjectReference> held_tables_;
  Napi::FunctionReference on_tick_;
  Words<int32_t> sends_;
  int32_t* counter_words_ = nullptr;
  int32_t own_ = 0;
  uint32_t output_bytes_max_ = 0;
  uint32_t output_bytes_high_ = 0;
  uint64_t held_output_bytes_ = 0;  // copied bytes of all connections
  uint64_t held_output_bytes_max_ = 0;
  int32_t connections_max_ = 0;

  Intake intake_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<int32_t> free_numbers_;
  std::vector<int32_t> touched_;
  std::vector<int32_t> holding_;    // the TLS connections with input that epoll does not announce
  std::vector<int32_t> receiving_;  // the same list while a poll works through it
  std::array<Lane, 2> lanes_;  // for accepted and for outbound connections

  /** The events of this poll whose connections are read together. */
  std::vector<epoll_event*> small_senders_;
  /** The first poll or flush that needs one of these opens it. */
  std::unique_ptr<ReceiveRing> receive_ring_;
  std::unique_ptr<SendRing> send_ring_;
  bool is_ring_wanted_ = false;

  ReadAhead reads_;
  std::vector<ReadAhead::Waiter> have_read_;

  Timeouts timeouts_;
  uint64_t now_ms_ = 0;  // the time of this poll

  int epoll_ = -1;
  int doorbell_ = -1;
  int timer_ = -1;
  uint64_t deadline_ns_ = UINT64_MAX;  // when tick is due
  uint64_t armed_ns_ = UINT64_MAX;     // when the timer fires, which is never later
  bool is_closed_ = true;
  bool owns_thread_ = false;
  bool is_rung_ = false;  // by this thread, without the doorbell
  uv_any_handle handle_;  // a prepare handle if the reactor owns the thread, or else a poll handle
  uv_any_handle awake_;   // an idle handle, only if it owns the thread
  int open_handles_ = 0;
  napi_async_cleanup_hook_handle cleanup_hook_ = nullptr;
};

void register_reactor(Napi::Env env, Napi::Object exports);

}  // namespace millrace
