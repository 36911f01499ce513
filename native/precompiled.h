// The headers that the build parses once for all sources: see precompile.mk. Each source still includes what it uses,
// so that it also compiles without this file.
#include <napi.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>
