// Exits with code 1 and a message on stderr.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>

[[noreturn]] inline void fail(const std::string& words) {
  std::fprintf(stderr, "load: %s\n", words.c_str());
  std::fflush(stderr);
  // No destructors run, since other threads are still working.
  std::_Exit(1);
}
