// The receives of connections that send little at a time: those of a poll in one system call, where the kernel allows
// it. For a small request, entering the kernel costs as much as the receive itself.
#include "net/reactor.h"

namespace millrace {

/** With fewer connections, one call for each is as cheap. */
constexpr size_t RECEIVED_TOGETHER_MIN = 4;

/** Each connection of `small_senders_` gets its receive. */
void Reactor::receive_together() {
  if (receive_ring_ == nullptr && is_ring_wanted_ && small_senders_.size() >= RECEIVED_TOGETHER_MIN) {
    receive_ring_ = ReceiveRing::open();
    is_ring_wanted_ = receive_ring_ != nullptr;
  }
  size_t next = 0;
  while (receive_ring_ != nullptr) {
    // Bytes that have left their socket must find room, so the window and the table limit the number.
    const size_t count = std::min({small_senders_.size() - next, size_t{ReceiveRing::RECEIVES_MAX},
                                   FrameInput::small_receives_max(lanes_[0].window, intake_)});
    if (count < RECEIVED_TOGETHER_MIN) break;
    for (size_t index = 0; index < count; index++) {
      receive_ring_->receives[index].descriptor = connections_[small_senders_[next + index]]->descriptor;
    }
    intake_.counters.receive_calls++;
    const uint32_t done = receive_ring_->receive_all(static_cast<uint32_t>(count));
    for (uint32_t index = 0; index < done; index++, next++) {
      const auto& [descriptor, result, bytes] = receive_ring_->receives[index];
      const int32_t number = small_senders_[next];
      Connection& connection = *connections_[number];
      on_received(number, connection, connection.input.take_small(bytes, result, number, intake_), -result);
    }
    if (done < count) break;
  }
  for (; next < small_senders_.size(); next++) receive(small_senders_[next], *connections_[small_senders_[next]]);
  small_senders_.clear();
}

}  // namespace millrace
