// Sends to many sockets in one system call, by io_uring.
//
// Owned by one reactor. No send waits for its socket, so all of them have their results when `send_all` returns, as
// with sendmsg.
#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "kernel_rings.h"
#include "net/output_queue.h"

namespace millrace {

class SendRing {
 public:
  static constexpr uint32_t SENDS_MAX = 32;

  struct Send {
    int32_t connection;
    int descriptor;
    OutputQueue::Message message;
    /** The bytes that the socket took, or a negative errno. */
    int32_t result;
  };

  /** Returns null if the kernel has no io_uring, or forbids it. */
  static std::unique_ptr<SendRing> open();

  /** The caller fills in the first `count` before `send_all`. */
  std::array<Send, SENDS_MAX> sends;

  /** Returns how many of them were carried out. The caller sends the others itself. */
  uint32_t send_all(uint32_t count);

 private:
  KernelRings rings_{SENDS_MAX};
};

}  // namespace millrace
