// Finds code that judges a peer by its release. Only src/base/model/peers.ts may: all other code asks whether the peer
// has millrace's extensions.
import { type Files, isGenerated, isSource } from './source-files.ts'

const PEERS = 'src/base/model/peers.ts'

/** These read or write what another release has stored, which has no peer to ask. */
const OF_STORED_DATA = [
  'src/base/config/balance-definitions.ts',
  'src/base/config/environment.ts',
  'src/base/config/groups/dead-letter-topics.ts',
  'src/base/lib/checked-json.ts',
  'src/base/model/producer-ids.ts',
  'src/cluster/metadata/config-copies.ts',
  'src/cluster/metadata/decoy-key.ts',
  'src/cluster/metadata/move-notes.ts',
  'src/cluster/raft/first-controller.ts',
  'src/cluster/raft/store/',
  'src/features/tier/service/backup/state.ts',
  'src/features/tier/service/format/',
  'src/features/tier/service/repair/',
  'src/server/broker/directories/',
  'src/storage/',
]

const AGES = [
  /\b(earlier|older|previous|later|newer) (releases?|millrace|versions? of millrace)\b(?! of Nest)/i,
  /\b(millrace|releases?) (of millrace )?(before |since |from )?0\.\d/i,
  /['"`]0\.\d+\.\d+['"`]/,
]

const isChecked = (path: string) => isSource(path) && !isGenerated(path) && path !== PEERS

/** Comments count too, since a guess from an absent field has no other trace. */
export function namedReleases(files: Files): string[] {
  return [...files].flatMap(([path, text]) => {
    if (!isChecked(path) || OF_STORED_DATA.some((start) => path.startsWith(start))) return []
    const unwrapped = text.replaceAll(/\n *(\/\/|\*) /g, ' ')
    const found = AGES.flatMap((age) => age.exec(unwrapped)?.[0] ?? [])
    return found.map((words) => `${path} says "${words}": ask whether the peer has the extensions`)
  })
}
