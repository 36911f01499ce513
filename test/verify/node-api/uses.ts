// What programs/uses.mjs prints for each use that works.
import { fileURLToPath } from 'node:url'

export const USES_PROGRAM = fileURLToPath(new URL('./programs/uses.mjs', import.meta.url))

function ofGroups(stored: readonly string[]): string {
  const sorted = [...stored].sort()
  return `consumer: ${sorted}\nclassic: ${sorted}\nqueue: ${sorted}\nstored: ${stored}\n`
}

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd']
const OF_BROKERS = `${ofGroups([...CODECS, 'committed'])}compacted: ${CODECS}\n`
const OF_ONE_BROKER = `${OF_BROKERS}cannot listen on 127.0.0.1:PORT: the address is in use\n`

export const SEEN = {
  'broker-in-memory': OF_ONE_BROKER,
  'broker-on-disk': OF_ONE_BROKER,
  'engine-in-memory': ofGroups(['committed']),
  'engine-on-disk': ofGroups(['committed']),
  cluster: `${OF_BROKERS}after a kill: ${CODECS},committed\n`,
  tier: 'after an eviction: a,b,c\n',
  pino: '{"level":30,"msg":"a line"}\n',
}
