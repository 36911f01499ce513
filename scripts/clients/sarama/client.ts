import type { ClientDriver } from '../lib/client.ts'
import { PROGRAM_DEFAULTS } from '../lib/client.ts'
import { goProgram } from '../lib/go-programs.ts'

export default {
  ...PROGRAM_DEFAULTS,
  name: 'Sarama',
  installed: () => goProgram(new URL('.', import.meta.url), 'github.com/IBM/sarama'),
} satisfies ClientDriver
