# The add-on with sanitizers, for `npm run build:sanitized`, which also gives editors their compile_commands.json. What
# npm installs is built from native/binding.gyp. This build compiles each source by itself, so none can rely on its neighbours.
cmake_minimum_required(VERSION 4.4)
project(millrace CXX)

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)

if(NOT NODE_HEADERS)
  message(FATAL_ERROR "NODE_HEADERS: the folder that holds node_api.h and uv.h (scripts/build-sanitized.mjs finds it)")
endif()

file(GLOB SOURCES CONFIGURE_DEPENDS native/addon.cc native/*/*.cc)

add_library(millrace SHARED ${SOURCES})
set_target_properties(millrace PROPERTIES PREFIX "" SUFFIX ".node" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
target_include_directories(millrace PRIVATE native)
target_include_directories(millrace SYSTEM PRIVATE ${NODE_HEADERS} ${CMAKE_JS_INC})
target_compile_definitions(millrace PRIVATE
  NAPI_VERSION=9 NODE_ADDON_API_DISABLE_DEPRECATED NODE_ADDON_API_DISABLE_CPP_EXCEPTIONS
  NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS _GLIBCXX_ASSERTIONS)
target_precompile_headers(millrace PRIVATE <napi.h>)
target_compile_options(millrace PRIVATE
  -Wall -Wextra -Werror -Wno-cast-function-type -fno-exceptions -fno-omit-frame-pointer -O1 -g1
  -fsanitize=address,undefined -fno-sanitize-recover=undefined)
target_link_options(millrace PRIVATE -fsanitize=address,undefined)
