// Joins tiered storage to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import { shownText } from '../../../apps/cli/table.ts'
import type { Status } from '../../../client/admin/health/report.ts'
import type { StatusOfTier } from '../model/status.ts'
import { addTierCommands } from './commands.ts'

export const tierInCommand: CommandFeature = {
  addCommands: addTierCommands,
  statusLines: tierLine,
  examples: {
    tier: ['millrace tier list server.properties', 'millrace tier restore server.properties --all'],
    'tier list': [
      'millrace tier list server.properties',
      'millrace tier list -o millrace.tier.url=file:///mnt/history --json',
    ],
    'tier restore': [
      'millrace tier restore server.properties --all',
      'millrace tier restore server.properties --topic orders --as orders-drill',
    ],
    'tier verify': [
      'millrace tier verify server.properties',
      'millrace tier verify server.properties --topic orders --quick',
    ],
    'tier repair': ['millrace tier repair server.properties --topic orders'],
    'tier resume': ['millrace tier resume server.properties --all'],
    state: ['millrace state export state.json', 'millrace state import state.json server.properties'],
    'state export': ['millrace state export state.json'],
    'state import': [
      'millrace state import state.json server.properties',
      'millrace state import state.json --skip users,acls',
    ],
    'state list': ['millrace state list server.properties'],
    'tier remove': ['millrace tier remove server.properties --folder orders-q1Sh-9_ISia_zwGINzRvyQ'],
  },
}

function tierLine({ tier }: Status & StatusOfTier): string[] {
  if (tier === undefined) return []
  const { tieredBytes, pendingBytes, pendingMs, waitsFor } = tier
  const age = pendingMs > 0 ? `, the oldest sealed ${Math.round(pendingMs / 1000)} s ago` : ''
  return [
    `tiered storage: ${tieredBytes} bytes uploaded, ${pendingBytes} not yet${age}${waitsFor === null ? '' : `: ${shownText(waitsFor)}`}`,
  ]
}
