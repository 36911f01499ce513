// librdkafka and its test suite, built from the source within Confluent's npm package.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { cached, install } from '../../../test/kit/cache.ts'

export const CONFLUENT_PACKAGE = '@confluentinc/kafka-javascript'
export const CONFLUENT_VERSION = '1.11.1'

/** Returns the folder of the unpacked npm package. None of its scripts have run. */
export function confluentPackage() {
  return cached(`confluent-kafka-javascript-${CONFLUENT_VERSION}-source`, (folder) => {
    install(['npm', 'pack', `${CONFLUENT_PACKAGE}@${CONFLUENT_VERSION}`, '--silent'], { cwd: folder })
    install(['sh', '-c', 'tar xzf *.tgz --strip-components=1 && rm *.tgz'], { cwd: folder })
  })
}

/**
 * Returns the build tree: `src` and `src-cpp` have the libraries, `installed` also has the headers, and `tests` has the
 * suite.
 */
export function buildLibrdkafka({ tests = false } = {}) {
  const tree = cached(`librdkafka-of-${CONFLUENT_VERSION}`, (folder) => {
    if (!existsSync('/usr/include/zstd.h')) throw new Error('librdkafka needs the headers of zstd: libzstd-dev')
    install(['cp', '-r', `${confluentPackage()}/deps/librdkafka/.`, '.'], { cwd: folder })
    // librdkafka uses the lz4 in its own sources. So programs link the same libraries, whether liblz4-dev is there or
    // not.
    const without = ['gssapi', 'curl', 'syslog', 'lz4-ext'].map((name) => `--disable-${name}`)
    install(['./configure', `--prefix=${join(folder, 'installed')}`, ...without], { cwd: folder })
    install(['make', '-j2', 'libs'], { cwd: folder })
    install(['make', 'install-subdirs'], { cwd: folder })
  })
  if (tests && !existsSync(join(tree, 'tests/test-runner'))) {
    install(['make', '-C', 'tests', '-j2', 'build'], { cwd: tree })
  }
  return tree
}

/**
 * With these variables Confluent's package links the cached librdkafka, which its own build would compile again from
 * the same source.
 */
export function linkingLibrdkafka() {
  const library = join(buildLibrdkafka(), 'installed')
  return {
    BUILD_LIBRDKAFKA: '0',
    CXXFLAGS: `-I${library}/include -I${library}/include/librdkafka`,
    LDFLAGS: `-L${library}/lib -Wl,-rpath,${library}/lib`,
  }
}
