# The add-on as npm builds it (scripts/build-native.mjs). CMakeLists.txt builds the same sources for the sanitizers.
# No -march: the hot functions choose by the running CPU. `strict` is for the project's own tests: another compiler may warn of more.
{
  'variables': {'strict%': 0},
  'targets': [
    {
      'target_name': 'millrace',
      # Each file but the last includes the sources of its folder. The largest comes first, so that it does not finish last.
      'sources': ['native/net.cc', 'native/disk.cc', 'native/records.cc', 'native/tls.cc', 'native/addon.cc'],
      'include_dirs': ['native', "<!(node -p \"require('node-addon-api').include_dir\")"],
      # The last: what cannot be thrown into a worker that is being terminated is dropped, not fatal.
      'defines': [
        'NAPI_VERSION=9',
        'NODE_ADDON_API_DISABLE_DEPRECATED',
        'NODE_ADDON_API_DISABLE_CPP_EXCEPTIONS',
        'NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS',
      ],
      'cflags': ['-Wall', '-Wextra', '-Wno-cast-function-type', '-fvisibility=hidden'],
      'cflags_cc': ['-std=c++23'],
      'conditions': [['strict==1', {'cflags': ['-Werror']}]],
      'configurations': {'Release': {'cflags': ['-O3']}},
    },
  ],
}
