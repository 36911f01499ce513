import type { ClientDriver } from '../lib/client.ts'
import { PROGRAM_DEFAULTS } from '../lib/client.ts'
import { goProgram } from '../lib/go-programs.ts'

export default {
  ...PROGRAM_DEFAULTS,
  name: 'kafka-go',
  isIdempotent: false,
  strategies: ['eager'],
  lacksOauth: true,
  installed: () => goProgram(new URL('.', import.meta.url), 'github.com/segmentio/kafka-go'),
} satisfies ClientDriver
