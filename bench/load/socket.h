// A blocking TCP socket, for one request at a time or to be handed to a Connection.
#pragma once

#include <string>

#include "bytes.h"
#include "kafka.h"

class Socket {
 public:
  /** Connects, and exits with a message if that takes more than ten seconds. */
  explicit Socket(const kafka::Broker& broker);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  /** Sends a frame, and returns the response from after its correlation id. */
  Bytes call(const Writer& frame);

  /** Makes the descriptor non-blocking, and gives up its ownership. */
  int release();

 private:
  std::string where_;
  int descriptor_ = -1;

  void exactly(uint8_t* at, size_t length);
};
