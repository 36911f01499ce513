// Decides what a start does with a partition. Pure. evidence.ts gathers the facts, and log-recovery.ts acts.
//
// A partition's records are in its segment files, and the newest are in the journal too. The last checkpoint has a
// *row* for the partition, which lists its segments and says up to where they were fsynced. A start first opens the
// segments by `LOG_CASES`, checks each listed file by `SEGMENT_CASES`, and then replays the journal on top.
//
// A *hole* is a range of offsets whose records are missing. Consumers stop at it, and `millrace status` names it. A
// start warns of all damage that it finds. Repairs run in the background, after the start.
//
// Each combination of facts matches exactly one case of a table, so their order does not matter. A fact that a case
// does not name may have any value.

import { assert } from '../../../base/lib/assert.ts'

export const LOG_FACTS = {
  /** Apache Kafka may have run on the directory. It leaves no row and no journal. */
  lastBroker: ['millrace', 'another'],
  /**
   * A partition that is newer than the last checkpoint has no row. The batches of a `direct` log bypass the journal,
   * because its topic has `millrace.durability=os`.
   */
  row: ['none', 'journaled', 'direct'],
  /** The topic's `millrace.durability` at this start. The default is `durable`. */
  durability: ['durable', 'os'],
  /** The journal says that the log's end was cut off after the row was written, or that it was emptied (`full`). */
  truncation: ['none', 'partial', 'full'],
  /**
   * `has intents`: some large writes after the row went straight to the segments. For each the journal has only an
   * *intent*, which says where it ends.
   * `lost writes`: the journal is damaged where it may have had something for this partition.
   */
  journal: ['has all batches', 'has intents', 'lost writes'],
  /** `kill` is a crash after which the page cache is known to have survived. After any other, it may be gone. */
  lastStop: ['clean', 'kill', 'power cut'],
} as const

export interface LogPlan {
  /**
   * The files are trusted unread up to this point, so with `nothing` all of them are walked. At `truncation` they are
   * cut, and at `empty` all are removed.
   */
  readonly trust: 'empty' | 'nothing' | 'row' | 'truncation'
  /** How far the batches after that point are validated and kept. Even intact ones that follow are cut off. */
  readonly walk: 'no further' | 'to the last intent' | 'to the end'
  /**
   * What a bad batch means that the walk meets. Where the journal proves that it was fsynced, it is always damage.
   *
   * - `replayed`: the journal has it. The log is cut there without a warning.
   * - `torn`: a crash may explain it. The log is cut there with a warning, and the bytes are kept for a week.
   * - `damage`: no crash explains it, unless it is the half of a last write. The intact batches after it stay, and
   *   its segment gets the plan `repair`.
   */
  readonly badBatch: 'replayed' | 'torn' | 'damage'
  /**
   * Where the log ends if the file of the row's last segment is short or absent. It is `known` from the row and the
   * journal. With `unknown` the replica does not lead until it has caught up, or no other replica has more.
   */
  readonly endWithoutFile: 'known' | 'last intent' | 'unknown'
  /** Another broker's files may have formats that only look like damage, so the start fails instead of repairing. */
  readonly onDamage: 'repair' | 'refuse to start'
}

/** If a log without a row was truncated, the end of its walk is that offset. */
const NEW = { lastBroker: ['millrace'], row: ['none'], truncation: ['none', 'partial'] } as const
const JOURNALED = { lastBroker: ['millrace'], row: ['journaled'], truncation: ['none'] } as const
const DIRECT = { lastBroker: ['millrace'], row: ['direct'], truncation: ['none'] } as const
const USUAL = { badBatch: 'replayed', endWithoutFile: 'known', onDamage: 'repair' } as const

export const LOG_CASES: readonly Case<typeof LOG_FACTS, LogPlan>[] = [
  {
    when: { lastBroker: ['another'] },
    plan: { ...USUAL, trust: 'nothing', walk: 'to the end', badBatch: 'torn', onDamage: 'refuse to start' },
    says: 'another broker has written it, so a start reads all its segments',
  },
  {
    when: { lastBroker: ['millrace'], truncation: ['full'] },
    plan: { ...USUAL, trust: 'empty', walk: 'no further' },
    says: 'it was emptied, and the journal has all its records since',
  },

  // The log has no row.
  {
    when: { ...NEW, durability: ['durable'], journal: ['has all batches', 'has intents'] },
    plan: { ...USUAL, trust: 'nothing', walk: 'to the end' },
    says: 'it is newer than the last checkpoint, and the journal has its records',
  },
  {
    when: { ...NEW, durability: ['durable'], journal: ['lost writes'] },
    plan: { ...USUAL, trust: 'nothing', walk: 'to the end', badBatch: 'torn' },
    says: 'it is newer than the last checkpoint and the journal is damaged, so a start keeps all its intact batches',
  },
  {
    when: { ...NEW, durability: ['os'], lastStop: ['kill'] },
    plan: { ...USUAL, trust: 'nothing', walk: 'to the end', badBatch: 'damage' },
    says: 'it is newer than the last checkpoint, and the kernel has kept its writes',
  },
  {
    when: { ...NEW, durability: ['os'], lastStop: ['clean', 'power cut'] },
    plan: { ...USUAL, trust: 'nothing', walk: 'to the end', badBatch: 'torn' },
    says: 'it is newer than the last checkpoint, and a start keeps its batches as far as they are intact',
  },

  // The log has a row.
  {
    when: { lastBroker: ['millrace'], row: ['journaled', 'direct'], truncation: ['partial'] },
    plan: { ...USUAL, trust: 'truncation', walk: 'no further' },
    says: 'it was truncated, and the journal has all its records since',
  },
  {
    when: { ...JOURNALED, journal: ['has all batches'] },
    plan: { ...USUAL, trust: 'row', walk: 'no further' },
    says: 'the journal has its records since the last checkpoint',
  },
  {
    when: { ...JOURNALED, journal: ['has intents'] },
    plan: { ...USUAL, trust: 'row', walk: 'to the last intent', badBatch: 'torn', endWithoutFile: 'last intent' },
    says: 'its segments and the journal have its records since the last checkpoint',
  },
  {
    when: { ...JOURNALED, journal: ['lost writes'] },
    plan: { ...USUAL, trust: 'row', walk: 'to the end', badBatch: 'torn', endWithoutFile: 'last intent' },
    says: 'the journal is damaged, so a start keeps all intact batches of its segments',
  },
  {
    when: { ...DIRECT, lastStop: ['clean'] },
    plan: { ...USUAL, trust: 'row', walk: 'to the end', badBatch: 'torn' },
    says: 'it was fsynced at the shutdown',
  },
  {
    when: { ...DIRECT, lastStop: ['kill'] },
    plan: { ...USUAL, trust: 'row', walk: 'to the end', badBatch: 'damage', endWithoutFile: 'unknown' },
    says: 'the kernel has kept its writes since the last checkpoint',
  },
  {
    when: { ...DIRECT, lastStop: ['power cut'] },
    plan: { ...USUAL, trust: 'row', walk: 'to the end', badBatch: 'torn', endWithoutFile: 'unknown' },
    says: 'a start keeps its batches since the last checkpoint as far as they are intact',
  },
]

export const SEGMENT_FACTS = {
  /**
   * The file of a segment before the row's last one, of which only the first batch is looked at. `plausible` begins
   * with the batch whose CRC the row has, `foreign` with a different, intact one, and `corrupt` with a bad one.
   * `unopenable` has failed with any error but a lack of resources. The last segment is looked at in the same way, but
   * `endWithoutFile` decides about it.
   */
  file: ['plausible', 'corrupt', 'foreign', 'unopenable', 'missing'],
  /** The file's size, as against the row's. The row may list no size, or not the segment at all. */
  size: ['as listed', 'other', 'not listed'],
  /**
   * `kept`: the log should have all records of this segment. `lacking`: the row has a hole among them, which an earlier
   * repair has left. `gone`: retention or compaction has removed them since the row.
   */
  records: ['kept', 'lacking', 'gone'],
} as const

/**
 * - `serve`: the file is trusted.
 * - `repair`: it is copied, with the other replicas' batches in place of bad ones. What none has becomes a hole.
 * - `await`: the file is left alone, and later rows list the segment as before. Its offsets are a hole until the file
 *   is back, another replica gives them, or an operator accepts the loss.
 * - `forget`: the log goes on without the segment.
 */
export type SegmentPlan = 'serve' | 'repair' | 'await' | 'forget'

export const SEGMENT_CASES: readonly Case<typeof SEGMENT_FACTS, SegmentPlan>[] = [
  { when: { file: ['plausible'], size: ['as listed'] }, plan: 'serve', says: 'it is as the checkpoint has it' },
  {
    when: { file: ['plausible'], size: ['not listed'], records: ['kept', 'gone'] },
    plan: 'serve',
    says: 'nothing speaks against it',
  },
  {
    when: { file: ['plausible'], size: ['not listed'], records: ['lacking'] },
    plan: 'repair',
    says: 'its file is back, and may have records that were missing',
  },
  { when: { file: ['plausible'], size: ['other'] }, plan: 'repair', says: 'the file has another size than it had' },
  { when: { file: ['corrupt'] }, plan: 'repair', says: 'its file is corrupt' },
  { when: { file: ['foreign', 'unopenable'] }, plan: 'await', says: 'the file cannot be used' },
  { when: { file: ['missing'], records: ['kept', 'lacking'] }, plan: 'await', says: 'the file is missing' },
  { when: { file: ['missing'], records: ['gone'] }, plan: 'forget', says: 'its records are gone' },
]

type Values = Readonly<Record<string, readonly string[]>>
export type FactsOf<Table extends Values> = { readonly [Name in keyof Table]: Table[Name][number] }

export interface Case<Table extends Values, Plan> {
  readonly when: { readonly [Name in keyof Table]?: readonly Table[Name][number][] }
  readonly plan: Plan
  /** The reason, as `millrace log check` gives it. */
  readonly says: string
}

export type LogCase = (typeof LOG_CASES)[number]

export function caseOf<Table extends Values, Plan>(
  cases: readonly Case<Table, Plan>[],
  facts: FactsOf<Table>,
): Case<Table, Plan> {
  const matches = cases.filter(({ when }) => Object.keys(when).every((name) => when[name]!.includes(facts[name]!)))
  assert(matches.length === 1, 'the facts match exactly one case', facts)
  return matches[0]!
}
