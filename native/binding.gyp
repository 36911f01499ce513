# The add-on as src/apps/cli/addon/compile.ts builds it. CMakeLists.txt builds the same sources for the sanitizers.
# This file must not lie in the package's root, where package managers take it for an install script.
# No -march: the hot functions choose by the running CPU. `strict` is for the project's own tests: another compiler may warn of more.
{
  'variables': {'strict%': 0, 'zig%': 0},
  'targets': [
    {
      'target_name': 'millrace',
      # Each file but the last includes the sources of its folder. The largest comes first, so that it does not finish last.
      'sources': ['net.cc', 'disk.cc', 'records.cc', 'tls.cc', 'addon.cc'],
      # compile.ts puts the headers of node-addon-api beside the sources.
      'include_dirs': ['.', 'node-addon-api'],
      # The last: what cannot be thrown into a worker that is being terminated is dropped, not fatal.
      'defines': [
        'NAPI_VERSION=9',
        'NODE_ADDON_API_DISABLE_DEPRECATED',
        'NODE_ADDON_API_DISABLE_CPP_EXCEPTIONS',
        'NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS',
      ],
      'cflags': ['-Wall', '-Wextra', '-Wno-cast-function-type', '-fvisibility=hidden'],
      'cflags_cc': ['-std=c++23'],
      'conditions': [
        ['strict==1', {'cflags': ['-Werror']}],
        # The system's libstdc++ may be older than the compiler's, so the add-on has its own. Its symbols are hidden, or
        # those of the one that Node has loaded would take their place. Zig does both by itself.
        ['zig==0', {'ldflags': ['-static-libstdc++', '-Wl,--exclude-libs,ALL', '-Wl,--gc-sections']}],
      ],
      'configurations': {'Release': {'cflags': ['-O3']}},
    },
  ],
}
