// A file's relation to the page cache: dropping its pages, and the unit in which it can be written past them.
#pragma once

#include <napi.h>

namespace millrace {

void register_file_cache(Napi::Env env, Napi::Object exports);

}  // namespace millrace
