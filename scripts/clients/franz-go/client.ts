import type { ClientDriver } from '../lib/client.ts'
import { ALL_STRATEGIES, PROGRAM_DEFAULTS } from '../lib/client.ts'
import { goProgram } from '../lib/go-programs.ts'

export default {
  ...PROGRAM_DEFAULTS,
  strategies: ALL_STRATEGIES,
  name: 'franz-go',
  transformers: 2,
  /** It gives up when connections to the coordinator are refused repeatedly. */
  givesUp: true,
  installed: () => goProgram(new URL('.', import.meta.url), 'github.com/twmb/franz-go'),
} satisfies ClientDriver
