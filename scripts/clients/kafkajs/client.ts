import zlib from 'node:zlib'
import type { ClientDriver } from '../lib/client.ts'
import { PROGRAM_DEFAULTS } from '../lib/client.ts'
import { npmPackages, placeProgram } from '../lib/node-programs.ts'

const VERSION = '2.2.4'
const PACKAGES = { kafkajs: VERSION, 'kafkajs-snappy': '1.1.0', 'kafkajs-lz4': '1.2.1' }

export default {
  ...PROGRAM_DEFAULTS,
  name: 'kafkajs',
  /** The zstd package builds on no current Node.js. Recent versions have the codec built in. */
  codecs: ['none', 'gzip', 'snappy', 'lz4', ...('zstdCompressSync' in zlib ? ['zstd'] : [])],
  strategies: ['eager'],
  transformers: 1,
  givesUp: true,
  groupOnly: true,
  installed() {
    const folder = npmPackages(`kafkajs-${VERSION}`, PACKAGES)
    const program = placeProgram(folder, new URL('./program.mjs', import.meta.url))
    return {
      version: VERSION,
      runtime: `Node ${process.versions.node.split('.')[0]}`,
      command: [process.execPath, program],
    }
  },
} satisfies ClientDriver
