// One connection of the load: a Producer or a Consumer. It belongs to one thread.
#pragma once

#include <cstdint>
#include <vector>

#include "connection.h"
#include "run.h"
#include "tally.h"
#include "verification.h"

/** A partition of one connection. A client keeps them in the order of their numbers. */
struct Assignment {
  int32_t partition = 0;
  /** This connection's index among those that share the partition. */
  uint32_t lane = 0;
};

class Client {
 public:
  Client(Run& run, Tally& tally) : run_(run), tally_(tally) {}
  virtual ~Client() = default;

  Connection connection;

  /** Sends the requests that may be sent by now. */
  virtual void advance(int64_t now) = 0;
  /** It will send and receive nothing more. */
  virtual bool is_done(int64_t now) const = 0;
  virtual bool is_waiting() const = 0;
  /** Accounts for what is outstanding when it is done or its connection has closed. */
  virtual void settle(int64_t) {}

  /** Handles an event of epoll. */
  void handle(uint32_t events, int64_t now);

 protected:
  Run& run_;
  Tally& tally_;

  /** `at` points past the length of a frame. */
  virtual void on_response(const uint8_t* at, size_t length, int64_t now) = 0;
  /** Closes the connection if the send fails. */
  void send(const Bytes& bytes);
  /** Counts the error, or exits with a message. */
  void rejected(int code, const char* request, int32_t partition);
  void ended();
};
