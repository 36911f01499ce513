// Formats socket addresses for log lines and per-address limits.
#pragma once

#include <netinet/in.h>

#include <string>

namespace millrace {

/**
 * Formats an IPv4 or IPv6 address. An IPv4-mapped one is unwrapped, so that a client counts once whichever way it came.
 */
std::string format_address(const sockaddr_in6& address, bool with_port);

/** Whether the address is in 127.0.0.0/8, also mapped into IPv6, or is ::1. */
bool is_loopback(const sockaddr_in6& address);

/** Returns false unless `text` is a numeric IPv4 or IPv6 address and `port` can be connected to. */
bool parse_address(const std::string& text, int32_t port, sockaddr_in6& address);

/** Returns a non-blocking socket for a connection to another broker, or -1 with errno set. */
int open_outbound_socket(const sockaddr_in6& peer);

/** Returns an errno if the connection has failed at once, or else 0. */
int begin_connecting(int descriptor, const sockaddr_in6& peer);

}  // namespace millrace
