// The reactor's sends: those of a flush in one system call where the kernel allows it, and what is left one socket at a
// time.
#include "net/reactor.h"

namespace millrace {

/** With fewer connections to send to, one call for each is as cheap. */
constexpr size_t TOGETHER_MIN = 4;

/** Sends the first bytes of the connections that were touched. `settle` follows for each. */
void Reactor::send_together() {
  if (!is_ring_wanted_ || touched_.size() < TOGETHER_MIN) return;
  if (send_ring_ == nullptr) send_ring_ = SendRing::open();
  if (send_ring_ == nullptr) {
    is_ring_wanted_ = false;
    return;
  }
  for (size_t next = 0; next < touched_.size();) {
    uint32_t count = 0;
    for (; next < touched_.size() && count < SendRing::SENDS_MAX; next++) {
      Connection* connection = find(touched_[next]);
      SendRing::Send& send = send_ring_->sends[count];
      // A connection is listed twice if it was settled and touched again.
      if (connection == nullptr || connection->descriptor < 0 || connection->is_sending || connection->tls != nullptr) continue;
      if (!connection->output.begin_message(send.message)) continue;
      connection->is_sending = true;
      send.connection = touched_[next];
      send.descriptor = connection->descriptor;
      count++;
    }
    if (count == 0) return;
    intake_.counters.send_calls++;
    const uint32_t sent = send_ring_->send_all(count);
    for (uint32_t index = 0; index < count; index++) {
      const auto& [number, descriptor, message, result] = send_ring_->sends[index];
      Connection& connection = *connections_[number];
      connection.is_sending = false;
      if (index >= sent) continue;
      if (result > 0) connection.watched.active_ms = connection.watched.sent_ms = now_ms_;
      const int error = connection.output.end_message(message, result, number, intake_.events, intake_.counters);
      if (error != 0) shut(number, connection, CLOSED_BY_ERROR, error);
    }
  }
}

/** Sends the queued output, copies what cannot be sent, and updates the epoll interest. */
void Reactor::settle(int32_t number, Connection& connection) {
  connection.is_touched = false;
  OutputQueue& output = connection.output;
  if (connection.descriptor < 0) return output.drop(number, intake_.events);
  const uint64_t sent_before = intake_.counters.sent_bytes;
  const int error = connection.tls == nullptr ? output.send(connection.descriptor, number, reads_, intake_.events, intake_.counters)
                                              : output.send_encrypted(*connection.tls, number, reads_, intake_.events, intake_.counters);
  if (intake_.counters.sent_bytes != sent_before) connection.watched.active_ms = connection.watched.sent_ms = now_ms_;
  if (error != 0) return shut(number, connection, CLOSED_BY_ERROR, error);
  if (!output.keep(output_bytes_max_, intake_.counters)) return shut(number, connection, CLOSED_OUTPUT_OVERFLOW, 0);
  output.is_high = output.copied_bytes() > output_bytes_high_ || (output.is_high && !output.is_empty());
  update_interest(number, connection);
}

/** Resumes the connections that have waited for a disk read. */
void Reactor::resume_sending() {
  reads_.take_done(have_read_);
  for (const auto [number, ticket] : have_read_) {
    Connection* connection = find(number);
    if (connection != nullptr && connection->output.on_read(ticket)) settle(number, *connection);
  }
}

}  // namespace millrace
