#include "net/send_ring.h"

namespace millrace {

std::unique_ptr<SendRing> SendRing::open() {
  auto ring = std::make_unique<SendRing>();
  return ring->rings_.open(-1) == 0 ? std::move(ring) : nullptr;
}

uint32_t SendRing::send_all(uint32_t count) {
  for (uint32_t index = 0; index < count; index++) {
    const OutputQueue::Message& message = sends[index].message;
    io_uring_sqe& entry = rings_.entry(index);
    entry.fd = sends[index].descriptor;
    entry.msg_flags = static_cast<uint32_t>(message.flags);
    entry.user_data = index;
    // One slice needs no message header, which the kernel would have to copy.
    const bool is_one = message.header.msg_iovlen == 1;
    entry.opcode = is_one ? IORING_OP_SEND : IORING_OP_SENDMSG;
    entry.addr = is_one ? reinterpret_cast<uint64_t>(message.slices[0].iov_base) : reinterpret_cast<uint64_t>(&message.header);
    entry.len = is_one ? static_cast<uint32_t>(message.slices[0].iov_len) : 1;
  }
  return rings_.carry_out(count, [this](uint64_t index, int32_t result) { sends[index].result = result; });
}

}  // namespace millrace
