// A socket in a thread's epoll, which sends frames in order and receives whole frames.
//
// Invariant: bytes that the socket did not take are buffered and sent first. is_blocked() is true while there are any.
#pragma once

#include <cstdint>
#include <memory>

#include "bytes.h"

class Connection {
 public:
  Connection() = default;
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /** `tag` comes back in the events. The connection takes ownership of the descriptor. */
  void open(int descriptor, int epoll, uint64_t tag, size_t input_bytes);
  void close();
  bool is_open() const { return descriptor_ >= 0; }

  /** Returns false if the connection has closed. With `has_more`, the next send may share its packet. */
  bool send(const uint8_t* bytes, size_t length, bool has_more = false);
  /** Sends bytes of a file, and blocks until all have left. */
  bool send_file(int file, off_t begin, size_t length);
  bool flush();
  bool is_blocked() const { return sent_ < kept_.size(); }
  /** Makes epoll report whenever there is room to send. */
  void want_room(bool wanted);

  /** Receives once, after which next_frame() returns the whole frames. Returns false if the connection has closed. */
  bool receive();
  /** Returns the bytes after the length, or null if no frame is whole. They are valid until the next receive(). */
  const uint8_t* next_frame(size_t& length);
  /** Whether the next frame has an impossible length. */
  bool is_malformed() const { return is_malformed_; }

 private:
  static constexpr size_t FRAME_BYTES_MAX = 320 << 20;
  /** A larger receive would no longer be in the CPU's cache when it is read. */
  static constexpr size_t RECEIVE_BYTES_MAX = 256 << 10;

  int descriptor_ = -1;
  int epoll_ = -1;
  uint64_t tag_ = 0;
  bool wants_room_ = false;
  uint32_t watched_ = 0;
  bool is_malformed_ = false;
  Bytes kept_;
  size_t sent_ = 0;
  /** The buffer takes no memory until it is touched. */
  std::unique_ptr<uint8_t[]> input_;
  size_t input_bytes_ = 0;
  size_t begin_ = 0;
  size_t received_ = 0;

  void watch();
  void grow(size_t bytes);
};
