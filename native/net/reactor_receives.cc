// The receives of connections that send little at a time: those of a poll in one system call, where the kernel allows
// it. For a small request, entering the kernel costs as much as the receive itself.
#include "net/reactor.h"

namespace millrace {

/**
 * Clears the events that it has handled, and leaves the others to the poll. These connections come first, because they
 * leave the others nearly all of the window.
 */
void Reactor::receive_small_senders(std::span<epoll_event> ready) {
  small_senders_.clear();
  for (epoll_event& event : ready) {
    if (event.data.u64 >= TAG_LOOP || (event.events & (EPOLLIN | EPOLLOUT)) != EPOLLIN) continue;
    const Connection& connection = *connections_[event.data.u64];
    const bool is_plain_client = connection.tls == nullptr && &connection.lane == &lanes_[0];
    if (is_plain_client && (connection.interest & EPOLLIN) != 0 && connection.input.sends_little()) small_senders_.push_back(&event);
  }
  if (receive_ring_ == nullptr && small_senders_.size() >= RECEIVED_TOGETHER_MIN) {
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
      receive_ring_->receives[index].descriptor = connections_[small_senders_[next + index]->data.u64]->descriptor;
    }
    intake_.counters.receive_calls++;
    const uint32_t done = receive_ring_->receive_all(static_cast<uint32_t>(count));
    for (uint32_t index = 0; index < done; index++, next++) {
      const auto& [descriptor, result, bytes] = receive_ring_->receives[index];
      const auto number = static_cast<int32_t>(small_senders_[next]->data.u64);
      small_senders_[next]->events = 0;
      Connection& connection = *connections_[number];
      on_received(number, connection, connection.input.take_small(bytes, result, number, intake_), -result);
    }
    if (done < count) break;
  }
}

}  // namespace millrace
