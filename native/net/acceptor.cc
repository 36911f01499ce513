#include "net/acceptor.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "border.h"
#include "net/address.h"

namespace millrace {

constexpr int ACCEPTS_PER_POLL = 64;
/** The backoff when the process is out of file descriptors or memory. */
constexpr uint64_t BACKOFF_MS = 100;

Napi::Function Acceptor::define(Napi::Env env) {
  return DefineClass(env, "Acceptor",
                     {InstanceMethod<&Acceptor::listen>("listen"), InstanceMethod<&Acceptor::pause>("pause"),
                      InstanceMethod<&Acceptor::close>("close")});
}

Acceptor::Acceptor(const Napi::CallbackInfo& info) : Napi::ObjectWrap<Acceptor>(info) {
  if (is_terminating(*this)) return;
  const Napi::Env env = info.Env();
  if (!info[0].IsFunction()) {
    Napi::TypeError::New(env, "acceptor: no callback").ThrowAsJavaScriptException();
    return;
  }
  on_accepted_ = Napi::Persistent(info[0].As<Napi::Function>());
  napi_get_uv_event_loop(env, &loop_);
  uv_timer_init(loop_, &backoff_timer_);
  uv_unref(reinterpret_cast<uv_handle_t*>(&backoff_timer_));
  backoff_timer_.data = this;
  handles_open_ = 1;
  napi_add_async_cleanup_hook(
      env, [](napi_async_cleanup_hook_handle, void* self) { static_cast<Acceptor*>(self)->tear_down(); }, this,
      &cleanup_hook_);
  is_closed_ = false;
  Ref();
}

static int bind_and_listen(int descriptor, const sockaddr_storage& address, int backlog) {
  const int yes = 1;
  if (setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0) return errno;
  socklen_t length = sizeof(sockaddr_in);
  if (address.ss_family == AF_INET6) {
    length = sizeof(sockaddr_in6);
    // The unspecified address stands for both families, and any other for its own only.
    const auto& six = reinterpret_cast<const sockaddr_in6&>(address);
    const int only_six = IN6_IS_ADDR_UNSPECIFIED(&six.sin6_addr) ? 0 : 1;
    if (setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &only_six, sizeof only_six) != 0) return errno;
  }
  if (bind(descriptor, reinterpret_cast<const sockaddr*>(&address), length) != 0) return errno;
  return ::listen(descriptor, backlog) == 0 ? 0 : errno;
}

Napi::Value Acceptor::listen(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const int32_t number = integer_of(info[0]);
  const std::string text = text_of(info[1]);
  const int port = integer_of(info[2]);
  const int backlog = integer_of(info[3]);
  const auto fail = [&](int error) {
    throw_system_error(env, "listen", error);
    return Napi::Value();
  };
  if (is_closed_) return fail(EBADF);
  sockaddr_storage address{};
  if (port < 0 || port > UINT16_MAX) return fail(EINVAL);
  if (uv_ip4_addr(text.c_str(), port, reinterpret_cast<sockaddr_in*>(&address)) != 0 &&
      uv_ip6_addr(text.c_str(), port, reinterpret_cast<sockaddr_in6*>(&address)) != 0) {
    return fail(EINVAL);
  }

  const int descriptor = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return fail(errno);
  auto* listener = new Listener{{}, this, descriptor, number};
  int error = bind_and_listen(descriptor, address, backlog);
  if (error == 0) error = -uv_poll_init(loop_, &listener->poll, descriptor);
  if (error != 0) {
    ::close(descriptor);
    delete listener;
    return fail(error);
  }
  listener->poll.data = listener;
  uv_poll_start(&listener->poll, UV_READABLE, on_poll);
  uv_unref(reinterpret_cast<uv_handle_t*>(&listener->poll));
  listeners_.push_back(listener);
  handles_open_++;

  socklen_t length = sizeof address;
  getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &length);
  // sockaddr_in and sockaddr_in6 have the port in the same place.
  return Napi::Number::New(env, ntohs(reinterpret_cast<const sockaddr_in&>(address).sin_port));
}

void Acceptor::close(const Napi::CallbackInfo&) { tear_down(); }

void Acceptor::on_poll(uv_poll_t* handle, int, int) {
  Listener* listener = static_cast<Listener*>(handle->data);
  listener->acceptor->accept(*listener);
}

void Acceptor::accept(Listener& listener) {
  for (int count = 0; count < ACCEPTS_PER_POLL && !is_closed_ && !is_backing_off_; count++) {
    sockaddr_in6 address{};
    socklen_t length = sizeof address;
    const int descriptor = accept4(listener.descriptor, reinterpret_cast<sockaddr*>(&address), &length,
                                   SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor >= 0) {
      hand_over(descriptor, listener.number, format_address(address, false));
    } else if (errno == EAGAIN) {
      return;
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      return back_off(BACKOFF_MS);
    }
    // Any other error concerns that one connection (ECONNABORTED, a network error), so the loop continues.
  }
}

void Acceptor::hand_over(int descriptor, int32_t listener, const std::string& address) {
  const Napi::Env env = Env();
  const Napi::HandleScope scope(env);
  napi_value arguments[3];
  napi_value ignored;
  napi_create_int32(env, descriptor, &arguments[0]);
  napi_create_int32(env, listener, &arguments[1]);
  napi_create_string_latin1(env, address.data(), address.size(), &arguments[2]);
  const napi_status status =
      napi_make_callback(env, nullptr, env.Global(), on_accepted_.Value(), 3, arguments, &ignored);
  if (status == napi_ok) return;
  napi_value thrown;
  // Node returns napi_pending_exception for an ending thread too, so the status does not tell whether the callback has
  // run.
  if (env.IsExceptionPending() && napi_get_and_clear_last_exception(env, &thrown) == napi_ok) {
    napi_fatal_exception(env, thrown);
  } else {
    // JavaScript can no longer be entered: the thread is ending, and nothing has taken the file descriptor.
    ::close(descriptor);
  }
}

void Acceptor::pause(const Napi::CallbackInfo& info) {
  const int64_t backoff_ms = integer_of(info[0]);
  if (!is_closed_ && backoff_ms > 0) back_off(static_cast<uint64_t>(backoff_ms));
}

void Acceptor::back_off(uint64_t backoff_ms) {
  is_backing_off_ = true;
  for (Listener* listener : listeners_) uv_poll_stop(&listener->poll);
  uv_timer_start(&backoff_timer_, on_backoff_ended, backoff_ms, 0);
}

void Acceptor::on_backoff_ended(uv_timer_t* timer) {
  Acceptor* self = static_cast<Acceptor*>(timer->data);
  self->is_backing_off_ = false;
  for (Listener* listener : self->listeners_) uv_poll_start(&listener->poll, UV_READABLE, on_poll);
}

void Acceptor::tear_down() {
  if (is_closed_) return;
  is_closed_ = true;
  for (Listener* listener : listeners_) {
    uv_poll_stop(&listener->poll);
    // The socket is closed at once, so that the port is free when close() returns.
    ::close(listener->descriptor);
    uv_close(reinterpret_cast<uv_handle_t*>(&listener->poll), on_listener_closed);
  }
  listeners_.clear();
  uv_close(reinterpret_cast<uv_handle_t*>(&backoff_timer_),
           [](uv_handle_t* handle) { static_cast<Acceptor*>(handle->data)->count_down(); });
}

void Acceptor::on_listener_closed(uv_handle_t* handle) {
  Listener* listener = static_cast<Listener*>(handle->data);
  listener->acceptor->count_down();
  delete listener;
}

void Acceptor::count_down() {
  if (--handles_open_ > 0) return;
  // The callback refers to this object's owner, so neither could ever be collected while it is held.
  on_accepted_.Reset();
  const napi_async_cleanup_hook_handle hook = cleanup_hook_;
  Unref();
  // This comes last, because the environment may end now, and this object with it.
  napi_remove_async_cleanup_hook(hook);
}

// socketPair(): [number, number]
static Napi::Value socket_pair(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
    throw_system_error(env, "socketpair", errno);
    return Napi::Value();
  }
  Napi::Array pair = Napi::Array::New(env, 2);
  for (uint32_t i = 0; i < 2; i++) pair.Set(i, ends[i]);
  return pair;
}

void register_acceptor(Napi::Env env, Napi::Object exports) {
  exports.Set("socketPair", Napi::Function::New(env, socket_pair, "socketPair"));
  exports.Set("Acceptor", Acceptor::define(env));
}

}  // namespace millrace
