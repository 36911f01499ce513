import type { ClientDriver } from '../lib/client.ts'
import { PROGRAM_DEFAULTS } from '../lib/client.ts'
import { pythonProgram, virtualPython } from '../lib/python-programs.ts'

const VERSION = '0.15.0'
/** aiokafka needs cramjam for all codecs but gzip. */
const CRAMJAM_VERSION = '2.16.0'

export default {
  ...PROGRAM_DEFAULTS,
  name: 'aiokafka',
  strategies: ['eager'],
  transformers: 1,
  installed() {
    const python = virtualPython(`aiokafka-${VERSION}`, { aiokafka: VERSION, cramjam: CRAMJAM_VERSION })
    const program = new URL('./program.py', import.meta.url)
    return { version: VERSION, runtime: 'Python 3', ...pythonProgram(python, program) }
  },
} satisfies ClientDriver
