// A thread that carries out TLS handshakes, each of which costs milliseconds of CPU that no shard can spare.
//
// Memory: a socket has TLS state only from its first bytes on, and at most HANDSHAKES_MAX have it at a time. The others
//         wait their turn. While some wait, a handshake that began more than PATIENCE_MS ago loses its place.
// Time:   every handshake ends by its deadline.
#pragma once

#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "tls/tls_stream.h"

namespace millrace {

constexpr size_t HANDSHAKES_MAX = 512;

/** A handshake owns its socket, and closes it unless someone has taken the descriptor. */
struct HandshakeJob {
  ~HandshakeJob();

  int32_t ticket = 0;
  int descriptor = -1;
  TlsContext context;
  /** The name of the server, on the client's side. It is empty on the server's side. */
  std::string host;
  bool checks_host = false;
  /** Null again after a failure. */
  std::unique_ptr<TlsStream> stream;
  std::string error;
};

class HandshakeThread {
 public:
  /** `on_ended` runs on the new thread. */
  using OnEnded = std::function<void(std::unique_ptr<HandshakeJob>)>;

  HandshakeThread(uint64_t timeout_ms, OnEnded on_ended);
  /** Closes the sockets of the handshakes in flight, and reports none of them. */
  ~HandshakeThread();

  /** Returns false if the system has no descriptors or threads left for it. */
  bool is_running() const { return is_running_; }
  void submit(std::unique_ptr<HandshakeJob> job);

 private:
  struct Entry {
    std::unique_ptr<HandshakeJob> job;
    uint64_t deadline_ms = 0;
    uint64_t begun_ms = 0;
    std::list<Entry>::iterator self;
    /** `active_`, `waiting_`, or null before its first bytes. */
    std::list<Entry*>* queue = nullptr;
    std::list<Entry*>::iterator place;
  };

  void run();
  void take_submitted();
  void on_ready(Entry& entry);
  void step(Entry& entry);
  /** Ends what is overdue and starts what has room. Returns the milliseconds until it must be called again, or -1. */
  int keep_order();
  void enqueue(Entry& entry, std::list<Entry*>& queue);
  void watch(Entry& entry, int operation, uint32_t events);
  void end(Entry& entry, bool is_done, std::string error);

  const uint64_t timeout_ms_;
  const OnEnded on_ended_;
  int epoll_ = -1;
  int doorbell_ = -1;
  std::atomic<bool> is_stopping_{false};
  std::mutex mutex_;  // guards `submitted_`
  std::vector<std::unique_ptr<HandshakeJob>> submitted_;

  // Only the thread uses these.
  std::list<Entry> entries_;  // by deadline
  std::list<Entry*> active_;  // oldest first
  std::list<Entry*> waiting_;
  pthread_t thread_{};
  bool is_running_ = false;
};

}  // namespace millrace
