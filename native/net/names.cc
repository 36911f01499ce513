#include "net/names.h"

#include <netdb.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "border.h"
#include "net/address.h"

namespace millrace {

namespace {

using Clock = std::chrono::steady_clock;

constexpr int32_t NAME_REFRESH_MS = 250;
// Names come from metadata and from other nodes, so their count and their threads have limits.
constexpr int32_t NAMES_MAX = 4096;
constexpr int LOOKUPS_MAX = 256;

struct Name {
  std::vector<std::string> addresses;
  std::string error;
  bool is_in_flight = false;
  Clock::time_point refresh_at = Clock::time_point::min();
};

using Table = std::map<std::string, Name>;

// Invariant: an entry stays in the table while its look-up is in flight.
struct Names {
  std::mutex mutex;
  Table table;
  int lookup_count = 0;
};

// The table is never destroyed, because a look-up may outlive the exit handlers.
Names& names() {
  static Names& all = *new Names;
  return all;
}

void* look_up(void* argument) {
  auto& [host, name] = *static_cast<Table::value_type*>(argument);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int status = getaddrinfo(host.c_str(), nullptr, &hints, &found);
  std::vector<std::string> addresses;
  for (const addrinfo* each = status == 0 ? found : nullptr; each != nullptr; each = each->ai_next) {
    sockaddr_in6 address = {};
    memcpy(&address, each->ai_addr, std::min<size_t>(each->ai_addrlen, sizeof address));
    addresses.push_back(format_address(address, false));
  }
  if (status == 0) freeaddrinfo(found);

  std::lock_guard lock(names().mutex);
  if (status == 0) name.addresses = std::move(addresses);
  name.error = status == 0 ? "" : gai_strerror(status);
  name.is_in_flight = false;
  name.refresh_at = Clock::now() + std::chrono::milliseconds(NAME_REFRESH_MS);
  names().lookup_count--;
  return nullptr;
}

// The caller holds the mutex. If no thread can be started, a later call retries.
void refresh(Table::value_type& entry) {
  Name& name = entry.second;
  if (name.is_in_flight || Clock::now() < name.refresh_at || names().lookup_count == LOOKUPS_MAX) return;
  pthread_t thread;
  if (pthread_create(&thread, nullptr, look_up, &entry) != 0) return;
  pthread_detach(thread);
  name.is_in_flight = true;
  names().lookup_count++;
}

Name resolve(const std::string& host) {
  std::lock_guard lock(names().mutex);
  Table& table = names().table;
  if (table.size() >= NAMES_MAX && !table.contains(host)) {
    const auto is_older = [](const auto& a, const auto& b) {
      return std::pair(a.second.is_in_flight, a.second.refresh_at) < std::pair(b.second.is_in_flight, b.second.refresh_at);
    };
    table.erase(std::min_element(table.begin(), table.end(), is_older));
  }
  Table::value_type& entry = *table.try_emplace(host).first;
  refresh(entry);
  return entry.second;
}

// resolveName(host: string): ResolvedName
Napi::Value resolve_name(const Napi::CallbackInfo& info) {
  Napi::Env env = info.Env();
  if (info.Length() != 1 || !info[0].IsString()) return throw_range_error(env, "resolveName: a host name");
  const Name name = resolve(info[0].As<Napi::String>());
  Napi::Array addresses = Napi::Array::New(env, name.addresses.size());
  for (uint32_t i = 0; i < name.addresses.size(); i++) addresses.Set(i, name.addresses[i]);
  Napi::Object result = Napi::Object::New(env);
  result.Set("addresses", addresses);
  result.Set("error", name.error.empty() ? env.Null() : Napi::String::New(env, name.error));
  return result;
}

}  // namespace

void register_names(Napi::Env env, Napi::Object exports) {
  export_constants(exports, {{"NAME_REFRESH_MS", NAME_REFRESH_MS}, {"NAMES_MAX", NAMES_MAX}});
  exports.Set("resolveName", Napi::Function::New(env, resolve_name, "resolveName"));
}

}  // namespace millrace
