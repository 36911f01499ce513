import type { ClientDriver } from '../lib/client.ts'
import { ALL_STRATEGIES, PROGRAM_DEFAULTS } from '../lib/client.ts'
import { npmPackages, placeProgram } from '../lib/node-programs.ts'

const VERSION = '2.20.0'

export default {
  ...PROGRAM_DEFAULTS,
  strategies: ALL_STRATEGIES,
  name: '@platformatic/kafka',
  groupOnly: true,
  installed() {
    const folder = npmPackages(`platformatic-kafka-${VERSION}`, { '@platformatic/kafka': VERSION })
    const program = placeProgram(folder, new URL('./program.mjs', import.meta.url))
    return {
      version: VERSION,
      runtime: `Node ${process.versions.node.split('.')[0]}`,
      command: [process.execPath, program],
    }
  },
} satisfies ClientDriver
