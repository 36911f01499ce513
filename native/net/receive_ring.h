// Receives a little from each of many sockets in one system call, by io_uring.
//
// Owned by one reactor. No receive waits for its socket, so all have their results when `receive_all` returns. The
// bytes land here and not in the arena, because only their number tells where the next socket's would go.
#pragma once

#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <memory>

#include "kernel_rings.h"
#include "net/frame_input.h"

namespace millrace {

class ReceiveRing {
 public:
  static constexpr uint32_t RECEIVES_MAX = 32;

  struct Receive {
    int descriptor;
    /** The number of bytes, or a negative errno. */
    int32_t result;
    uint8_t bytes[SMALL_RECEIVE_BYTES];
  };

  /** Returns null if the kernel has no io_uring, or forbids it. */
  static std::unique_ptr<ReceiveRing> open() {
    auto ring = std::make_unique<ReceiveRing>();
    return ring->rings_.open(-1) == 0 ? std::move(ring) : nullptr;
  }

  /** The caller fills in the descriptors of the first `count` before `receive_all`. */
  std::array<Receive, RECEIVES_MAX> receives;

  /** Returns how many of them were carried out. */
  uint32_t receive_all(uint32_t count) {
    for (uint32_t index = 0; index < count; index++) {
      io_uring_sqe& entry = rings_.entry(index);
      entry.opcode = IORING_OP_RECV;
      entry.fd = receives[index].descriptor;
      entry.addr = reinterpret_cast<uint64_t>(receives[index].bytes);
      entry.len = SMALL_RECEIVE_BYTES;
      entry.msg_flags = MSG_DONTWAIT;
      entry.user_data = index;
    }
    return rings_.carry_out(count, [this](uint64_t index, int32_t result) { receives[index].result = result; });
  }

 private:
  KernelRings rings_{RECEIVES_MAX};
};

}  // namespace millrace
