// The null broker's server, on one thread. Responses are sent at the end of each round of the poll, after the sink has
// committed that round's batches.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "connection.h"
#include "kafka.h"
#include "memory_log.h"
#include "page_cache_log.h"
#include "sink.h"

struct NullSettings {
  int64_t port = 0;
  MemoryLog::Settings log;
  std::string store;
  int64_t file_bytes = 256 << 20;
  int64_t durable = 0;
  int64_t sendfile = 0;
  /** The partitions that it leads: all, even or odd. The broker at peer_port leads the others. */
  std::string leads = "all";
  int64_t peer_port = 0;
  /** The whole server stalls once for this long, at the given produce request. */
  int64_t pause_ms = 0;
  int64_t pause_at = 0;
  /** The fault for produce request fault_at: none, reject, close, garble or ignore. */
  std::string wire_fault = "none";
  int64_t fault_at = 0;
};

class NullServer {
 public:
  explicit NullServer(const NullSettings& settings);

  int port() const { return port_; }
  /** Serves until standard input ends. */
  void run();

 private:
  struct Accepted {
    Connection connection;
    Writer output;
    bool is_touched = false;
  };
  struct Header {
    int16_t key;
    int16_t version;
    int32_t correlation;
  };
  struct FetchedPartition {
    int32_t index;
    int64_t offset;
  };
  struct Fetch {
    size_t client;
    Header header;
    int64_t deadline_ns;
    size_t bytes_max;
    bool wants_data;
    std::string topic;
    Uuid topic_id;
    std::vector<FetchedPartition> partitions;
  };

  const NullSettings settings_;
  int epoll_ = -1;
  int listener_ = -1;
  int port_ = 0;
  MemoryLog log_;
  PageCacheLog page_cache_;
  Sink sink_;
  std::vector<std::unique_ptr<Accepted>> accepted_;
  std::vector<size_t> touched_;
  std::vector<Fetch> waiting_;
  int64_t produced_ = 0;
  int64_t producers_ = 0;

  void watch(int descriptor, uint64_t tag);
  void accept_one();
  void handle(size_t index, uint32_t events);
  void drop(size_t index);
  /** Returns false if the request is malformed or unknown. Its connection is then closed. */
  bool serve_request(size_t index, const uint8_t* frame, size_t length);
  bool serve_produce(Accepted& client, const Header& header, Reader& in);
  bool serve_fetch(size_t index, const Header& header, Reader& in);
  bool serve_list_offsets(Accepted& client, const Header& header, Reader& in);
  bool serve_metadata(Accepted& client, const Header& header, Reader& in);
  bool serve_create_topics(Accepted& client, const Header& header, Reader& in);
  void serve_api_versions(Accepted& client, const Header& header);
  void serve_init_producer_id(Accepted& client, const Header& header);
  int16_t append(int32_t partition, const uint8_t* at, size_t length, int64_t& base_offset);
  bool can_respond(const Fetch& fetch) const;
  void send_fetched(const Fetch& fetch);
  void serve_waiting();
  void flush();
  void pause_once();
  bool is_partition(int64_t index) const { return index >= 0 && index < log_.partitions(); }
  bool leads(int64_t index) const {
    return settings_.leads == "all" || (index % 2 == 0) == (settings_.leads == "even");
  }
  /** Returns the error code for a partition that is not served here, or 0. */
  int16_t error_of(int32_t index) const;
};
