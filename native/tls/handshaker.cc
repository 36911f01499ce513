#include "tls/handshaker.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cerrno>
#include <unordered_map>

#include "border.h"
#include "net/address.h"
#include "tls/handshake_thread.h"

namespace millrace {

// new Handshaker(timeoutMs: number, onHandshake: OnHandshake)
class Handshaker : public Napi::ObjectWrap<Handshaker> {
 public:
  explicit Handshaker(const Napi::CallbackInfo& info) : Napi::ObjectWrap<Handshaker>(info) {
    if (is_terminating(*this)) return;
    const Napi::Env env = info.Env();
    const napi_value name = Napi::String::New(env, "handshakes");
    if (!info[1].IsFunction() || napi_create_threadsafe_function(env, info[1], nullptr, name, 0, 1, nullptr, nullptr, nullptr,
                                                                 report, &on_handshake_) != napi_ok) {
      Napi::TypeError::New(env, "new Handshaker(timeoutMs, onHandshake)").ThrowAsJavaScriptException();
      return;
    }
    napi_unref_threadsafe_function(env, on_handshake_);
    const auto on_ended = [callback = on_handshake_](std::unique_ptr<HandshakeJob> job) {
      HandshakeJob* const given = job.release();
      if (napi_call_threadsafe_function(callback, given, napi_tsfn_nonblocking) != napi_ok) delete given;
    };
    thread_ = std::make_unique<HandshakeThread>(integer_of(info[0]), on_ended);
    // Hooks run in reverse order, so the thread ends before the callback does.
    napi_add_env_cleanup_hook(env, end_with_environment, this);
    if (thread_->is_running()) return;
    const int error = errno == EBADF ? EMFILE : EAGAIN;
    finish();
    throw_system_error(env, "handshake thread", error);
  }

  ~Handshaker() override { finish(); }

  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "Handshaker",
                       {InstanceMethod<&Handshaker::configure>("configure"), InstanceMethod<&Handshaker::accept>("accept"),
                        InstanceMethod<&Handshaker::connect>("connect"), InstanceMethod<&Handshaker::discard>("discard"),
                        InstanceMethod<&Handshaker::close>("close")});
  }

 private:
  static void end_with_environment(void* self) { static_cast<Handshaker*>(self)->finish(); }

  /** Runs on the owner's thread. `raw_env` is null if the handshaker has been closed. */
  static void report(napi_env raw_env, napi_value callback, void*, void* given) {
    const std::unique_ptr<HandshakeJob> job(static_cast<HandshakeJob*>(given));
    if (raw_env == nullptr) return;
    const Napi::Env env(raw_env);
    const int descriptor = job->descriptor;
    Napi::Value certificate = env.Null();
    if (job->stream != nullptr) {
      const std::vector<uint8_t> der = job->stream->peer_certificate();
      if (!der.empty()) certificate = Napi::Buffer<uint8_t>::Copy(env, der.data(), der.size());
      park_tls_stream(descriptor, std::move(job->stream));
      job->descriptor = -1;
    }
    Napi::Function(env, callback)
        .Call({Napi::Number::New(env, job->ticket), Napi::Number::New(env, descriptor), certificate,
               Napi::String::New(env, job->error)});
    if (env.IsExceptionPending()) napi_fatal_exception(env, env.GetAndClearPendingException().Value());
  }

  /** configure(slot: number, options: TlsOptions): void */
  void configure(const Napi::CallbackInfo& info) {
    std::string error;
    TlsContext context = create_tls_context(info[1].As<Napi::Object>(), error);
    if (context == nullptr) Napi::Error::New(info.Env(), error).ThrowAsJavaScriptException();
    else contexts_[integer_of(info[0])] = std::move(context);
  }

  /** accept(ticket: number, slot: number, descriptor: number): void */
  void accept(const Napi::CallbackInfo& info) {
    auto job = std::make_unique<HandshakeJob>();
    job->descriptor = integer_of(info[2]);
    submit(info, std::move(job));
  }

  /** connect(ticket: number, slot: number, address: string, port: number, host: string, checksHost: boolean): void */
  void connect(const Napi::CallbackInfo& info) {
    auto job = std::make_unique<HandshakeJob>();
    job->host = text_of(info[4]);
    job->checks_host = is_true(info[5]);
    sockaddr_in6 peer{};
    if (job->host.empty() || !parse_address(text_of(info[2]), integer_of(info[3]), peer)) {
      return throw_system_error(info.Env(), "connect", EINVAL);
    }
    job->descriptor = open_outbound_socket(peer);
    const int error = job->descriptor < 0 ? errno : begin_connecting(job->descriptor, peer);
    if (error != 0) return throw_system_error(info.Env(), "connect", error);
    submit(info, std::move(job));
  }

  void submit(const Napi::CallbackInfo& info, std::unique_ptr<HandshakeJob> job) {
    const auto context = contexts_.find(integer_of(info[1]));
    if (thread_ == nullptr || context == contexts_.end()) return throw_system_error(info.Env(), "handshake", EBADF);
    const int yes = 1;
    setsockopt(job->descriptor, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    job->ticket = integer_of(info[0]);
    job->context = context->second;
    thread_->submit(std::move(job));
  }

  /** discard(descriptor: number): void */
  void discard(const Napi::CallbackInfo& info) {
    const int descriptor = integer_of(info[0]);
    if (const std::unique_ptr<TlsStream> stream = take_tls_stream(descriptor)) stream->say_goodbye();
    ::close(descriptor);
  }

  void close(const Napi::CallbackInfo&) { finish(); }

  void finish() {
    if (thread_ == nullptr) return;
    thread_ = nullptr;
    contexts_.clear();
    napi_remove_env_cleanup_hook(Env(), end_with_environment, this);
    napi_release_threadsafe_function(on_handshake_, napi_tsfn_abort);
  }

  napi_threadsafe_function on_handshake_ = nullptr;
  std::unordered_map<int32_t, TlsContext> contexts_;
  std::unique_ptr<HandshakeThread> thread_;
};

// ---------------------------------------------------------------------------------------------------------------

static std::mutex notes_mutex;
/** The table is never destroyed, because other threads may still run while the process exits. */
static auto& notes = *new std::unordered_map<int32_t, std::u16string>;

/** attachNote(descriptor: number, note: string): void */
static void attach_note(const Napi::CallbackInfo& info) {
  const int32_t descriptor = integer_of(info[0]);
  std::u16string note = info[1].As<Napi::String>().Utf16Value();
  const std::lock_guard lock(notes_mutex);
  notes[descriptor] = std::move(note);
}

/** takeNote(descriptor: number): string */
static Napi::Value take_note(const Napi::CallbackInfo& info) {
  const int32_t descriptor = integer_of(info[0]);
  std::unique_lock lock(notes_mutex);
  const auto found = notes.extract(descriptor);
  lock.unlock();
  return Napi::String::New(info.Env(), found.empty() ? std::u16string() : found.mapped());
}

void register_handshaker(Napi::Env env, Napi::Object exports) {
  exports.Set("Handshaker", Handshaker::define(env));
  exports.Set("attachNote", Napi::Function::New<attach_note>(env, "attachNote"));
  exports.Set("takeNote", Napi::Function::New<take_note>(env, "takeNote"));
}

}  // namespace millrace
