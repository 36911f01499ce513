// The schedule of an open loop. Request `turn` of connection `number` is due at start + (turn * connections + number) *
// interval. So connections take turns evenly, and one that lags needs no queue of overdue requests.
#pragma once

#include <cstdint>

struct Pacing {
  int64_t start_ns = 0;
  double interval_ns = 0;
  int64_t connections = 1;

  int64_t intended_ns(int64_t turn, int64_t number) const {
    return start_ns + static_cast<int64_t>(static_cast<double>(turn * connections + number) * interval_ns);
  }
};
