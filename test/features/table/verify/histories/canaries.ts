// A planted bug for each check of src/features/table/shard, and for a table's clock. Those of the simulations patch
// classes in their own process, so these change the text of a copy of the built package, which real nodes and clients
// then run.
//
// No canary removes only `fromOffset > log.endOffset`. If the table has read a batch, such a position is also a
// divergence, or its epoch is above the leader's. That leaves a table that has read nothing since a log start that lies
// beyond the leader's end, which no history here has. The lease is removed as a whole, and not each of its terms.
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../../verify/lib/verify.ts'
import type { DIRECTED } from './directed.ts'

/** `contention` is the random workload without any fault. */
export type HistoryName = keyof typeof DIRECTED | 'contention'

interface Edit {
  /** Each of the bundles has this text exactly once. */
  readonly text: string | RegExp
  readonly bug: string
  /** The default is those of a shard. */
  readonly bundles?: readonly string[]
}

export interface Canary extends Edit {
  /** The bug does its harm only together with this one. */
  readonly along?: Edit
  /** The check of the leases' records must notice it too. */
  readonly breaksLeases?: true
  /** Each of these must expose it. A small run plays the first. */
  readonly exposedBy: readonly HistoryName[]
  /** It removes a further part of a check that has another canary, and a small run leaves it out. */
  readonly isExtra?: true
}

/** A node runs a shard from one of these, on a worker or on its main thread. */
const SHARD_BUNDLES = ['dist/broker/shard-worker.bundle.cjs', 'dist/apart/shard-thread.cjs']
const CHOICE_OF_HASH = 'hasBit(checkedKeys, index) ? hashes.keyHash : hashes.idHash'
const LOOK_UP = 'this.#writes.mayBeWritten(hash, fromOffset)'
const CONTINUITY = 'offset === this.#endOffset && partition.leaderEpoch === this.#leaderEpoch'
const OWN_CLOCK: Edit = {
  text: 'leaderMs ?? realClock.wallMs()',
  bug: 'realClock.wallMs()',
  bundles: ['dist/cjs/connect.cjs'],
}

export const CANARIES: Readonly<Record<string, Canary>> = {
  'keys-unchecked': { text: CHOICE_OF_HASH, bug: 'hashes.idHash', exposedBy: ['same-offset', 'contention'] },
  'ids-unchecked': {
    text: CHOICE_OF_HASH,
    bug: 'hasBit(checkedKeys, index) ? hashes.keyHash : -1',
    exposedBy: ['same-id', 'contention'],
  },
  'uncommitted-ignored': {
    text: LOOK_UP,
    bug: `${LOOK_UP} && (log.highWatermark < this.#writes.completeFrom || !this.#writes.mayBeWritten(hash, log.highWatermark))`,
    exposedBy: ['contention'],
  },
  'plain-producer-ignored': {
    text: /if \(batch\.isMarker\) return;(?=\s+const \{ hashes, keptCount \})/,
    bug: 'if (batch.isMarker || batch.append.condition === null) return;',
    exposedBy: ['plain-producer', 'contention'],
  },
  'forgotten-allowed': {
    text: 'if (fromOffset < this.completeFrom) return true;',
    bug: '',
    exposedBy: ['before-watch', 'many-keys'],
  },
  'unreadable-ignored': {
    text: /this\.#writes = new RecentWrites\S*\(log\.endOffset\);/,
    bug: '',
    exposedBy: ['unreadable-batch'],
    isExtra: true,
  },
  'missed-appends-ignored': {
    text: CONTINUITY,
    bug: 'partition.leaderEpoch === this.#leaderEpoch',
    exposedBy: ['changed-config'],
    isExtra: true,
  },
  'new-leadership-ignored': { text: CONTINUITY, bug: 'offset === this.#endOffset', exposedBy: ['replaced-record'] },
  'watch-never-forgets': {
    text: CONTINUITY,
    bug: 'this.#endOffset >= 0',
    exposedBy: ['leader-returns'],
    isExtra: true,
  },
  'divergence-unchecked': {
    text: 'divergence(log, lastEpoch, fromOffset) !== null',
    bug: 'false',
    exposedBy: ['unclean-election'],
  },
  'later-epoch-unchecked': {
    text: 'lastEpoch > log.partition.leaderEpoch',
    bug: 'false',
    exposedBy: ['restored-backup'],
    isExtra: true,
  },
  'topic-id-unchecked': { text: 'condition.topicId !== topicId', bug: 'false', exposedBy: ['new-topic'] },
  'partition-count-unchecked': {
    text: 'condition.partitionCount !== topics.partitionCountOf(topics.byId(topicId))',
    bug: 'false',
    exposedBy: ['more-partitions'],
  },
  'lease-unchecked': {
    text: 'log !== null && isSureToLead(log, core)',
    bug: 'log !== null && log.partition.isLeader',
    exposedBy: ['deposed-leader'],
  },
  'times-unchecked': {
    text: '!this.#isWithin(condition.times)',
    bug: 'false',
    along: OWN_CLOCK,
    exposedBy: ['early-take', 'contention'],
    breaksLeases: true,
  },
  'late-renewal-allowed': {
    text: 'Math.max(leaderMs, stampMs) < beforeMs',
    bug: 'true',
    exposedBy: ['late-renewal'],
    breaksLeases: true,
    isExtra: true,
  },
  'own-clock-trusted': { ...OWN_CLOCK, exposedBy: ['early-read'], isExtra: true },
}

/** Returns the histories to play, by the name of their canary. */
export function chosenCanaries(isSmall: boolean): Map<string, readonly HistoryName[]> {
  const chosen = Object.entries(CANARIES).filter(([, { isExtra }]) => !(isSmall && isExtra))
  return new Map(chosen.map(([name, { exposedBy }]) => [name, isSmall ? exposedBy.slice(0, 1) : exposedBy]))
}

/** Returns the text of each bundle with the bug. Throws unless the canary's text is there exactly once. */
export function plantedBundles(name: string): Map<string, string> {
  const canary = CANARIES[name]!
  const edits = canary.along === undefined ? [canary] : [canary, canary.along]
  const planted = new Map<string, string>()
  for (const { text, bug, bundles = SHARD_BUNDLES } of edits)
    for (const bundle of bundles) {
      const pieces = (planted.get(bundle) ?? readFileSync(join(ROOT, bundle), 'utf8')).split(text)
      if (pieces.length !== 2)
        throw new Error(`the canary ${name} is stale: ${bundle} has ${pieces.length - 1} places with \`${text}\``)
      planted.set(bundle, pieces.join(bug))
    }
  return planted
}

/** Fills the folder with a package that has the bug. */
export function plant(name: string, folder: string): void {
  const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { files: string[] }
  for (const path of ['package.json', ...files.filter((file) => file.startsWith('dist/'))])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true, dereference: true })
  for (const path of ['node_modules', 'build']) symlinkSync(join(ROOT, path), join(folder, path))
  for (const [bundle, text] of plantedBundles(name)) writeFileSync(join(folder, bundle), text)
}
