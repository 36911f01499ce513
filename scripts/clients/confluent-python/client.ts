import type { ClientDriver } from '../lib/client.ts'
import { ALL_STRATEGIES, PROGRAM_DEFAULTS } from '../lib/client.ts'
import { pythonProgram, virtualPython } from '../lib/python-programs.ts'

const VERSION = '2.17.0'

export default {
  ...PROGRAM_DEFAULTS,
  strategies: ALL_STRATEGIES,
  name: 'confluent-kafka (Python)',
  transformers: 2,
  installed() {
    const python = virtualPython(`confluent-kafka-python-${VERSION}`, { 'confluent-kafka': VERSION })
    const program = new URL('./program.py', import.meta.url)
    return { version: VERSION, runtime: 'Python 3, librdkafka', ...pythonProgram(python, program) }
  },
} satisfies ClientDriver
