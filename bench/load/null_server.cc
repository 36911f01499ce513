#include "null_server.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "clock.h"
#include "fail.h"

static constexpr uint64_t LISTENER = UINT64_MAX;
static constexpr uint64_t INPUT_END = UINT64_MAX - 1;
static constexpr int EVENTS_AT_ONCE = 256;
static constexpr size_t INPUT_BYTES = 1 << 20;

NullServer::NullServer(const NullSettings& settings)
    : settings_(settings),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      log_(settings.log),
      page_cache_(log_.ready().bytes(), static_cast<int>(settings.log.records)),
      sink_(settings.store, settings.file_bytes, settings.durable != 0) {
  listener_ = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(settings.port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof address;
  if (bind(listener_, reinterpret_cast<sockaddr*>(&address), length) != 0 || listen(listener_, 4096) != 0) {
    fail(std::string("null-broker: ") + std::strerror(errno));
  }
  getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &length);
  port_ = ntohs(address.sin_port);
  watch(listener_, LISTENER);
  watch(STDIN_FILENO, INPUT_END);
}

void NullServer::watch(int descriptor, uint64_t tag) {
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = tag;
  epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event);
}

void NullServer::run() {
  epoll_event events[EVENTS_AT_ONCE];
  for (;;) {
    const int count = epoll_wait(epoll_, events, EVENTS_AT_ONCE, waiting_.empty() ? -1 : 10);
    for (int index = 0; index < count; index++) {
      const uint64_t tag = events[index].data.u64;
      if (tag == INPUT_END) return;
      if (tag == LISTENER) accept_one();
      else handle(tag, events[index].events);
    }
    sink_.commit();
    flush();
    sink_.drain();
    serve_waiting();
  }
}

void NullServer::accept_one() {
  const int descriptor = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (descriptor < 0) return;
  const int on = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  // millrace does the same, since other congestion controls cost more on loopback. If this fails, the default stays.
  setsockopt(descriptor, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5);
  accepted_.push_back(std::make_unique<Accepted>());
  accepted_.back()->connection.open(descriptor, epoll_, accepted_.size() - 1, INPUT_BYTES);
}

/** Connection numbers are never reused, since a load has only so many connections. */
void NullServer::drop(size_t index) {
  const auto is_its = [&](const Fetch& each) { return each.client == index; };
  waiting_.erase(std::remove_if(waiting_.begin(), waiting_.end(), is_its), waiting_.end());
  accepted_[index]->connection.close();
}

void NullServer::handle(size_t index, uint32_t events) {
  Accepted& client = *accepted_[index];
  if (!client.connection.is_open()) return;
  if ((events & EPOLLOUT) != 0 && !client.connection.flush()) return drop(index);
  if ((events & ~static_cast<uint32_t>(EPOLLOUT)) == 0) return;
  if (!client.connection.receive()) return drop(index);
  size_t length;
  while (const uint8_t* frame = client.connection.next_frame(length)) {
    if (!serve_request(index, frame, length)) return drop(index);
  }
  if (client.connection.is_malformed()) return drop(index);
  if (client.output.position() > 0 && !client.is_touched) {
    client.is_touched = true;
    touched_.push_back(index);
  }
}

void NullServer::flush() {
  for (const size_t index : touched_) {
    Accepted& client = *accepted_[index];
    client.is_touched = false;
    Connection& connection = client.connection;
    if (connection.is_open() && !connection.send(client.output.bytes.data(), client.output.position())) drop(index);
    client.output.clear();
  }
  touched_.clear();
}

bool NullServer::serve_request(size_t index, const uint8_t* frame, size_t length) {
  Reader in(frame, length);
  Header header{in.int16(), in.int16(), in.int32()};
  const int16_t client_bytes = in.int16();
  if (client_bytes > 0) in.take(static_cast<size_t>(client_bytes));
  in.tags();
  if (!in.is_ok()) return false;
  Accepted& client = *accepted_[index];
  switch (header.key) {
    case kafka::PRODUCE: return serve_produce(client, header, in);
    case kafka::FETCH: return serve_fetch(index, header, in);
    case kafka::LIST_OFFSETS: return serve_list_offsets(client, header, in);
    case kafka::METADATA: return serve_metadata(client, header, in);
    case kafka::CREATE_TOPICS: return serve_create_topics(client, header, in);
    case kafka::API_VERSIONS: serve_api_versions(client, header); return true;
    case kafka::INIT_PRODUCER_ID: serve_init_producer_id(client, header); return true;
    default: return false;
  }
}

void NullServer::pause_once() {
  if (settings_.pause_ms == 0 || produced_ != settings_.pause_at) return;
  const timespec pause = to_timespec(settings_.pause_ms * NS_A_MILLISECOND);
  nanosleep(&pause, nullptr);
}
