#include "net/address.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <uv.h>

#include <cerrno>
#include <cstdio>

namespace millrace {

std::string format_address(const sockaddr_in6& address, bool with_port) {
  char text[INET6_ADDRSTRLEN] = "";
  bool is_six = false;
  if (address.sin6_family == AF_INET) {
    const auto& four = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &four.sin_addr, text, sizeof text);
  } else if (address.sin6_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address.sin6_addr)) {
    inet_ntop(AF_INET, address.sin6_addr.s6_addr + 12, text, sizeof text);
  } else if (address.sin6_family == AF_INET6) {
    inet_ntop(AF_INET6, &address.sin6_addr, text, sizeof text);
    is_six = true;
  }
  if (!with_port || text[0] == 0) return text;
  char whole[INET6_ADDRSTRLEN + 8];
  // The port is at the same offset in both families.
  snprintf(whole, sizeof whole, is_six ? "[%s]:%u" : "%s:%u", text, ntohs(address.sin6_port));
  return whole;
}

bool is_loopback(const sockaddr_in6& address) {
  if (address.sin6_family == AF_INET) {
    const auto& four = reinterpret_cast<const sockaddr_in&>(address);
    return ntohl(four.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
  }
  if (address.sin6_family != AF_INET6) return false;
  const in6_addr& six = address.sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&six) || (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr[12] == IN_LOOPBACKNET);
}

bool parse_address(const std::string& text, int32_t port, sockaddr_in6& address) {
  if (port <= 0 || port > UINT16_MAX) return false;
  return uv_ip4_addr(text.c_str(), port, reinterpret_cast<sockaddr_in*>(&address)) == 0 ||
         uv_ip6_addr(text.c_str(), port, &address) == 0;
}

/**
 * Keepalives make a connection to an unreachable broker fail within seconds, so that it is reopened. TCP's own backoff
 * keeps growing: when the path is back after 15 seconds, the connection resumes after 25. The remote kernel
 * acknowledges keepalives however busy its process is.
 */
int open_outbound_socket(const sockaddr_in6& peer) {
  const int descriptor = socket(peer.sin6_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return -1;
  const int yes = 1;
  const int quiet_seconds = 1;
  const int lost_ms = 4000;
  setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof yes);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &quiet_seconds, sizeof quiet_seconds);
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &quiet_seconds, sizeof quiet_seconds);
  setsockopt(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &lost_ms, sizeof lost_ms);
  return descriptor;
}

int begin_connecting(int descriptor, const sockaddr_in6& peer) {
  const socklen_t length = peer.sin6_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  const bool has_begun = connect(descriptor, reinterpret_cast<const sockaddr*>(&peer), length) == 0 || errno == EINPROGRESS;
  return has_begun ? 0 : errno;
}

}  // namespace millrace
