#include "tls/tls_stream.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <uv.h>

#include <algorithm>
#include <cerrno>
#include <mutex>
#include <unordered_map>

namespace millrace {

// bio.h, ssl.h.
constexpr int BIO_TYPE_SOURCE_SINK = 0x400;
constexpr int BIO_FLAGS_RETRY_READ = 0x09;
constexpr int BIO_FLAGS_ANY_RETRY = 0x0f;
constexpr int BIO_CTRL_EOF = 2;
constexpr int BIO_CTRL_FLUSH = 11;
constexpr int CTRL_SET_MSG_CALLBACK_ARG = 16;
constexpr int CTRL_SET_TLSEXT_HOSTNAME = 55;
constexpr int ERROR_WANT_READ = 2;
constexpr int ERROR_ZERO_RETURN = 6;
constexpr int RECORD_HANDSHAKE = 22;

/** A call of `read` ends after this many receives, even if the peer sends only records without data. */
constexpr int RECEIVES_MAX = 8;
/** Key updates and attempts to renegotiate cost the shard time, so a peer gets this many, and one more for each MiB. */
constexpr uint64_t KEY_UPDATES_FREE = 32;

/** A thread keeps one large buffer for encrypted bytes, and lends it to the stream that is sending. */
static thread_local std::vector<uint8_t> spare_buffer;

BioMethod* TlsStream::socket_method() {
  static BioMethod* const method = [] {
    const OpenSsl& library = openssl();
    BioMethod* made = library.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "millrace");
    library.BIO_meth_set_read(made, on_read);
    library.BIO_meth_set_write(made, on_write);
    library.BIO_meth_set_ctrl(made, on_control);
    return made;
  }();
  return method;
}

TlsStream::TlsStream(const TlsContext& context, int descriptor)
    : ssl_(openssl().SSL_new(context.get())), descriptor_(descriptor) {
  const OpenSsl& library = openssl();
  Bio* socket = library.BIO_new(socket_method());
  library.BIO_set_data(socket, this);
  library.BIO_set_init(socket, 1);
  library.SSL_set_bio(ssl_, socket, socket);
  library.SSL_set_accept_state(ssl_);
}

TlsStream::TlsStream(const TlsContext& context, int descriptor, const std::string& host, bool checks_host)
    : TlsStream(context, descriptor) {
  const OpenSsl& library = openssl();
  library.SSL_set_connect_state(ssl_);
  if (checks_host && (host.empty() || library.SSL_set1_host(ssl_, host.c_str()) != 1)) error_ = EINVAL;
  in6_addr address;
  const bool is_name = inet_pton(AF_INET, host.c_str(), &address) != 1 && inet_pton(AF_INET6, host.c_str(), &address) != 1;
  if (is_name) library.SSL_ctrl(ssl_, CTRL_SET_TLSEXT_HOSTNAME, 0, const_cast<char*>(host.c_str()));
}

TlsStream::~TlsStream() { openssl().SSL_free(ssl_); }

int TlsStream::on_read(Bio* bio, char* into, int length) {
  const OpenSsl& library = openssl();
  TlsStream& self = *static_cast<TlsStream*>(library.BIO_get_data(bio));
  library.BIO_clear_flags(bio, BIO_FLAGS_ANY_RETRY);
  if (self.error_ != 0) return -1;
  const bool may_receive = self.receives_left_-- > 0;
  const ssize_t received = may_receive ? recv(self.descriptor_, into, length, 0) : -1;
  if (received > 0) {
    if (self.received_bytes_ == 0) self.first_byte_ = static_cast<uint8_t>(into[0]);
    self.received_bytes_ += received;
  } else if (received == 0) {
    self.has_ended_ = true;
  } else if (!may_receive || errno == EAGAIN || errno == EINTR) {
    library.BIO_set_flags(bio, BIO_FLAGS_RETRY_READ);
  } else {
    self.error_ = errno;
  }
  return static_cast<int>(received);
}

int TlsStream::on_write(Bio* bio, const char* bytes, int length) {
  std::vector<uint8_t>& unsent = static_cast<TlsStream*>(openssl().BIO_get_data(bio))->unsent_;
  const auto* first = reinterpret_cast<const uint8_t*>(bytes);
  unsent.insert(unsent.end(), first, first + length);
  return length;
}

long TlsStream::on_control(Bio* bio, int command, long, void*) {
  if (command == BIO_CTRL_EOF) return static_cast<TlsStream*>(openssl().BIO_get_data(bio))->has_ended_;
  return command == BIO_CTRL_FLUSH;
}

void TlsStream::on_message(int is_sent, int, int type, const void*, size_t, Ssl*, void* self) {
  TlsStream& stream = *static_cast<TlsStream*>(self);
  if (is_sent != 0 || type != RECORD_HANDSHAKE) return;
  if (++stream.key_updates_ > KEY_UPDATES_FREE + (stream.received_bytes_ >> 20)) stream.error_ = EPROTO;
}

TlsStream::Handshake TlsStream::shake_hands(std::string& error) {
  const OpenSsl& library = openssl();
  receives_left_ = RECEIVES_MAX;
  const int result = error_ == 0 ? library.SSL_do_handshake(ssl_) : -1;
  const bool is_sound = error_ == 0 && (result == 1 || library.SSL_get_error(ssl_, result) == ERROR_WANT_READ);
  if (!is_sound) error = handshake_error();
  // After a failure this sends the alert, which tells the peer why.
  const ssize_t sent = flush();
  if (!is_sound) return Handshake::Failed;
  if (sent < 0) {
    error = uv_strerror(static_cast<int>(sent));
    return Handshake::Failed;
  }
  if (result != 1 || unsent_bytes() > 0) return Handshake::Waiting;
  library.SSL_ctrl(ssl_, CTRL_SET_MSG_CALLBACK_ARG, 0, this);
  library.SSL_set_msg_callback(ssl_, on_message);
  // The first request may have come with the end of the handshake.
  holds_input_ = library.SSL_has_pending(ssl_) == 1;
  return Handshake::Done;
}

std::string TlsStream::handshake_error() const {
  const OpenSsl& library = openssl();
  const std::string reason = library.take_error();
  if (received_bytes_ == 0 && (has_ended_ || error_ == ECONNRESET)) return "";
  // 21 begins an alert.
  if (received_bytes_ > 0 && first_byte_ != RECORD_HANDSHAKE && first_byte_ != 21) return "the peer does not speak TLS";
  const long verdict = library.SSL_get_verify_result(ssl_);
  if (verdict != 0) return std::string("the peer's certificate is rejected: ") + library.X509_verify_cert_error_string(verdict);
  if (error_ != 0) return uv_strerror(-error_);
  return has_ended_ ? "the peer closed the connection" : reason;
}

std::vector<uint8_t> TlsStream::peer_certificate() const {
  const OpenSsl& library = openssl();
  const X509* certificate = library.SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) return {};
  std::vector<uint8_t> der(std::max(library.i2d_X509(certificate, nullptr), 0));
  uint8_t* end = der.data();
  library.i2d_X509(certificate, &end);
  return der;
}

ssize_t TlsStream::read(const iovec* targets, int count) {
  const OpenSsl& library = openssl();
  // SSL_get_error would report an error that Node has left in the queue.
  library.ERR_clear_error();
  receives_left_ = RECEIVES_MAX;
  const bool is_sending = unsent_bytes() > 0;
  ssize_t total = 0;
  bool has_more = error_ == 0 && !has_ended_;
  for (int index = 0; index < count && has_more; index++) {
    auto* const into = static_cast<uint8_t*>(targets[index].iov_base);
    for (size_t filled = 0; filled < targets[index].iov_len && has_more;) {
      const int result = library.SSL_read(ssl_, into + filled, static_cast<int>(targets[index].iov_len - filled));
      has_more = result > 0 && library.SSL_has_pending(ssl_) == 1;
      if (result > 0) {
        filled += result;
        total += result;
        continue;
      }
      const int why = library.SSL_get_error(ssl_, result);
      if (why == ERROR_ZERO_RETURN) has_ended_ = true;
      else if (why != ERROR_WANT_READ && !has_ended_ && error_ == 0) error_ = EPROTO;
      library.ERR_clear_error();
    }
  }
  // OpenSSL may have answered with an alert, and no response need follow that would carry it.
  if (!is_sending) flush();
  // An end or an error behind these bytes is reported by the next call.
  holds_input_ = total > 0 && (has_more || has_ended_ || error_ != 0);
  if (total > 0 || (has_ended_ && error_ == 0)) return total;
  errno = error_ == 0 ? EAGAIN : error_;
  return -1;
}

bool TlsStream::encrypt(const uint8_t* bytes, uint32_t length) {
  if (unsent_.capacity() == 0) unsent_.swap(spare_buffer);
  const OpenSsl& library = openssl();
  if (error_ == 0 && library.SSL_write(ssl_, bytes, static_cast<int>(length)) > 0) return true;
  // OpenSSL allows no further call after a failed write, not even SSL_shutdown.
  if (error_ == 0) error_ = EPROTO;
  library.ERR_clear_error();
  return false;
}

ssize_t TlsStream::flush() {
  if (unsent_bytes() == 0) return 0;
  const ssize_t sent = send(descriptor_, unsent_.data() + sent_, unsent_bytes(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) return -errno;
  if (sent > 0) sent_ += sent;
  // A stream holds no more than twice the bytes that it has yet to send.
  if (unsent_bytes() * size_t{2} <= unsent_.capacity()) {
    std::vector<uint8_t> emptied(unsent_.begin() + sent_, unsent_.end());
    unsent_.swap(emptied);
    sent_ = 0;
    emptied.clear();
    if (emptied.capacity() > spare_buffer.capacity()) spare_buffer.swap(emptied);
  }
  return std::max<ssize_t>(sent, 0);
}

void TlsStream::say_goodbye() {
  if (error_ != 0 || unsent_bytes() > 0) return;
  const OpenSsl& library = openssl();
  receives_left_ = 0;
  library.SSL_shutdown(ssl_);
  library.ERR_clear_error();
  flush();
}

bool TlsStream::is_idle() const { return !holds_input_ && unsent_bytes() == 0 && openssl().SSL_has_pending(ssl_) == 0; }

// ---------------------------------------------------------------------------------------------------------------

namespace {
struct Parked {
  std::mutex mutex;
  std::unordered_map<int, std::unique_ptr<TlsStream>> streams;
};

/** The table is never destroyed, because OpenSSL may be gone by then. */
Parked& parked() {
  static Parked* const table = new Parked;
  return *table;
}
}  // namespace

void park_tls_stream(int descriptor, std::unique_ptr<TlsStream> stream) {
  const std::lock_guard lock(parked().mutex);
  parked().streams[descriptor] = std::move(stream);
}

std::unique_ptr<TlsStream> take_tls_stream(int descriptor) {
  const std::lock_guard lock(parked().mutex);
  auto found = parked().streams.extract(descriptor);
  return found.empty() ? nullptr : std::move(found.mapped());
}

}  // namespace millrace
