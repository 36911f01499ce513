// Joins mirrors to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import type { Status } from '../../../client/admin/health/report.ts'
import type { StatusOfMirrors } from '../model/status.ts'
import { addMirrorCommands } from './commands.ts'
import { mirrorLine } from './status.ts'

export const mirrorInCommand: CommandFeature = {
  addCommands: addMirrorCommands,
  statusLines: ({ mirrors = [] }: Status & StatusOfMirrors) => mirrors.map(mirrorLine),
  examples: {
    mirror: ["millrace mirror start east --topics 'orders.*'", 'millrace mirror status'],
    'mirror start': [
      "millrace mirror start east --topics '.*' --acls",
      'millrace mirror start east --bytes-per-second 50000000',
    ],
    'mirror status': ['millrace mirror status east --json'],
    'mirror pause': ['millrace mirror pause east'],
    'mirror resume': ['millrace mirror resume east', 'millrace mirror resume east --topics orders --discard'],
    'mirror promote': ['millrace mirror promote east --dry-run', "millrace mirror promote east --topics 'orders.*'"],
    'mirror failover': ['millrace mirror failover east'],
    'mirror reload': ['millrace mirror reload east'],
    'mirror remove': ['millrace mirror remove east'],
    'mirror reverse': ['millrace mirror reverse west', 'millrace mirror reverse west --discard'],
  },
}
