// Joins tables to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import { addGetCommand } from './get.ts'
import { addPerfTableCommand } from './perf.ts'

export const tableInCommand: CommandFeature = {
  addCommands: addGetCommand,
  addPerfCommands: addPerfTableCommand,
  examples: {
    'perf table': ['millrace perf table rows --keys 100000', 'millrace perf table rows --engine /var/tmp'],
    get: ['millrace get accounts a-7', 'millrace get accounts a-7 --history --json'],
  },
}
