// Builds librdkafka's performance tool. The source is an example in Debian's librdkafka-dev, since the npm package has
// no examples. The library is the one that scripts/clients builds.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { buildLibrdkafka, CONFLUENT_VERSION } from '../../scripts/clients/lib/librdkafka.ts'
import { cached, install } from '../../test/kit/cache.ts'
import { debianPackages } from './debian.ts'

const SOURCE = 'usr/share/doc/librdkafka-dev/examples/rdkafka_performance.c'
const LIBRARIES = ['-lpthread', '-lz', '-lzstd', '-lssl', '-lcrypto', '-ldl', '-lm', '-lrt']

/** Returns the program's path. */
export function rdkafkaPerformance() {
  const folder = cached(`rdkafka-performance-${CONFLUENT_VERSION}`, (empty) => {
    const library = buildLibrdkafka()
    const source = join(debianPackages('librdkafka-dev', ['librdkafka-dev']), SOURCE)
    if (!existsSync(source)) throw new Error(`librdkafka-dev has no ${SOURCE}`)
    const headers = ['-I', join(library, 'src'), '-I', library]
    const from = [source, join(library, 'src', 'librdkafka.a'), ...LIBRARIES]
    install(['cc', '-O2', ...headers, '-o', 'rdkafka_performance', ...from], { cwd: empty })
  })
  return join(folder, 'rdkafka_performance')
}
