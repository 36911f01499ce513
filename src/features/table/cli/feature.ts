// Joins tables to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import { addGetCommand } from './get.ts'

export const tableInCommand: CommandFeature = {
  addCommands: addGetCommand,
  examples: {
    get: ['millrace get accounts a-7', 'millrace get accounts a-7 --history --json'],
  },
}
