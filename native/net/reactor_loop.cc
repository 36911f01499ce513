// Where the reactor sleeps.
//
// On a thread that it shares, libuv sleeps, and watches the reactor's epoll set. That takes three waits for each tick:
// libuv's, the reactor's, and one more of libuv's after the callback.
//
// On its own thread the nesting is the other way round. The reactor sleeps in its own set, which has libuv's among its
// members, and gives the thread back only when libuv has something to do. libuv then must not sleep, because it does
// not see the sockets. An idle handle keeps it awake until its next turn begins.
#include "net/reactor.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <cerrno>

namespace millrace {

/** Node runs some callbacks in any turn of the loop, without asking for one. A busy shard gives it one this often. */
constexpr uint64_t TURN_MS_MAX = 100;

bool Reactor::join_loop(uv_loop_t* loop) {
  if (!owns_thread_) {
    const int status = uv_poll_init(loop, &handle_.poll, epoll_);
    if (status != 0) {
      errno = -status;
      return false;
    }
    uv_poll_start(&handle_.poll, UV_READABLE,
                  [](uv_poll_t* handle, int, int) { static_cast<Reactor*>(handle->data)->poll(0); });
  } else {
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = TAG_LOOP;
    if (epoll_ctl(epoll_, EPOLL_CTL_ADD, uv_backend_fd(loop), &event) != 0) return false;
    uv_idle_init(loop, &awake_.idle);
    awake_.handle.data = this;
    uv_unref(&awake_.handle);
    open_handles_++;
    uv_prepare_init(loop, &handle_.prepare);
    uv_prepare_start(&handle_.prepare, [](uv_prepare_t* handle) { static_cast<Reactor*>(handle->data)->take_turn(); });
  }
  handle_.handle.data = this;
  uv_unref(&handle_.handle);
  open_handles_++;
  return true;
}

/** libuv calls this just before it would sleep. */
void Reactor::take_turn() {
  uv_loop_t* const loop = handle_.handle.loop;
  uv_idle_stop(&awake_.idle);
  const uint64_t end_ms = uv_now(loop) + TURN_MS_MAX;
  for (bool is_over = false; !is_over;) {
    uv_update_time(loop);
    // This is 0 while libuv has work, or has watchers that its set does not know yet.
    const int timeout_ms = uv_now(loop) >= end_ms ? 0 : uv_backend_timeout(loop);
    is_over = poll(timeout_ms) || timeout_ms == 0;
    if (is_closed_) return;
  }
  uv_idle_start(&awake_.idle, [](uv_idle_t*) {});
}

/** `on_closed` is called with each handle that libuv has closed. */
void Reactor::leave_loop(uv_close_cb on_closed) {
  if (owns_thread_) uv_close(&awake_.handle, on_closed);
  uv_close(&handle_.handle, on_closed);
}

/** Makes another tick follow. On its own thread the reactor always comes by before the thread sleeps. */
void Reactor::ring_self() {
  const uint64_t one = 1;
  if (owns_thread_) is_rung_ = true;
  else (void)!write(doorbell_, &one, sizeof one);
}

}  // namespace millrace
