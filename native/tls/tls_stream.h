// The TLS state of one socket. It does not own the file descriptor.
//
// One thread at a time uses it: a handshake thread first, then the reactors that the connection moves between. OpenSSL
// reads the socket through this class, and its encrypted records collect here, so that one send takes many of them and
// no write ever blocks.
#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tls/tls_context.h"

namespace millrace {

/** The most plaintext that one record holds. */
constexpr uint32_t TLS_RECORD_BYTES = 16 * 1024;

class TlsStream {
 public:
  enum class Handshake { Done, Waiting, Failed };

  /** Starts the server's side. */
  TlsStream(const TlsContext& context, int descriptor);
  /** Starts the client's side. With `checks_host`, the server's certificate must name `host`. */
  TlsStream(const TlsContext& context, int descriptor, const std::string& host, bool checks_host);
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;
  ~TlsStream();

  /**
   * Takes the handshake as far as the socket allows. After `Failed`, `error` is the reason, or empty if the peer never
   * spoke.
   */
  Handshake shake_hands(std::string& error);
  /** The peer's verified certificate in DER, or nothing. */
  std::vector<uint8_t> peer_certificate() const;

  /** Works like readv. A broken record fails with EPROTO. */
  ssize_t read(const iovec* targets, int count);
  /** Whether `read` has more without the socket becoming readable, so that epoll will not announce it. */
  bool holds_input() const { return holds_input_; }

  /** Encrypts the bytes behind those that are unsent. Returns false if the stream is broken. */
  bool encrypt(const uint8_t* bytes, uint32_t length);
  /** Sends encrypted bytes with one call. Returns how many the socket took, or a negative errno. */
  ssize_t flush();
  uint32_t unsent_bytes() const { return static_cast<uint32_t>(unsent_.size() - sent_); }
  /** Sends close_notify, if the socket takes it at once. It does nothing after a failed read, write or send. */
  void say_goodbye();

  /** Whether nothing is buffered in either direction. */
  bool is_idle() const;

 private:
  static BioMethod* socket_method();
  static int on_read(Bio* bio, char* into, int length);
  static int on_write(Bio* bio, const char* bytes, int length);
  static long on_control(Bio* bio, int command, long, void*);
  static void on_message(int is_sent, int, int type, const void*, size_t, Ssl*, void* self);
  std::string handshake_error() const;

  Ssl* ssl_;
  const int descriptor_;
  std::vector<uint8_t> unsent_;
  size_t sent_ = 0;  // of `unsent_`
  uint64_t received_bytes_ = 0;
  uint32_t key_updates_ = 0;  // the handshake messages that came after the handshake
  int receives_left_ = 0;     // in this call of `read`
  int error_ = 0;             // the errno that broke the stream
  uint8_t first_byte_ = 0;
  bool has_ended_ = false;  // the peer has closed its side
  bool holds_input_ = false;
};

// A connection changes threads as its file descriptor. Its stream waits meanwhile in a table of the process.

/** Replaces whatever an earlier socket with this number has left. */
void park_tls_stream(int descriptor, std::unique_ptr<TlsStream> stream);
/** Returns null if there is none. */
std::unique_ptr<TlsStream> take_tls_stream(int descriptor);

}  // namespace millrace
