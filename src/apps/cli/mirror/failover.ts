// `millrace mirror failover`: makes mirror topics writable without their source, and names what has not followed.

import { BELOW_MIN_ISR, changeOf, type Remark } from '../../../base/model/mirror.ts'
import { figuresOf, findingLines, problemLines } from '../../../client/admin/health/mirrors.ts'
import type { MirrorView } from '../../../client/admin/mirrors.ts'
import { pause } from '../../../client/routing/retries.ts'
import { someOf } from '../../../services/backup/state.ts'
import { matcherOf } from '../../../services/mirror/source.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { type MirrorOperation, PATIENCE_MS, producerIdWarnings, refusal } from './operation.ts'
import { BEFORE_STOP, readOnlyTopics, STOPPING } from './promote.ts'
import { lagText } from './status.ts'

const POLL_MS = 250

export async function failOver(operation: MirrorOperation): Promise<Result> {
  const { name, options } = operation
  const view = await operation.view()
  const before = new Map(readOnlyTopics(operation, view).map((topic) => [topic.name, topic]))

  let after = view
  if (options.dryRun) await requireLocalReplicas(operation)
  else {
    // No topic is created after this.
    await operation.change((now) => ({ links: operation.following(now, false) }))
    await operation.change((now) => {
      const topics = operation.chosen(now, BEFORE_STOP)
      for (const topic of topics) if (!before.has(topic.name)) before.set(topic.name, topic)
      return { topics: topics.map((topic) => changeOf(topic, { phase: 'stopping' })) }
    })
    after = await operation.leave(new Set(before.keys()), [...BEFORE_STOP, ...STOPPING])
  }

  const topics = after.topics
    .filter((topic) => before.has(topic.name))
    .map(({ name: topic, state, reports }) => {
      const { lagRecords, lagSeconds } = figuresOf([before.get(topic)!])
      const aborted = options.dryRun ? reports.flatMap((each) => each?.open ?? []) : state.aborted
      return { topic, lagRecords, lagSeconds, aborted }
    })
  const lines = topics.flatMap(({ topic, aborted, ...lag }) => [
    `${topic} is writable; its last known lag: ${lagText(lag)}`,
    ...aborted.map(
      ({ partition, producerId, firstOffset }) =>
        `${topic}-${partition}: aborted the transaction of producer ${producerId}, from offset ${firstOffset} on`,
    ),
  ])
  const { gaps, notices } = leftBehind(operation, view, [...before.keys()])
  return {
    json: { source: name, topics, gaps },
    text: lines.join('\n'),
    warnings: [
      ...[...before.values()].flatMap(findingLines),
      ...[...gaps, ...notices].map(shownText),
      ...producerIdWarnings(view),
    ],
  }
}

/** Throws if a partition lacks a leader or in-sync replicas here, for longer than an election takes. */
async function requireLocalReplicas(operation: MirrorOperation): Promise<void> {
  for (const untilMs = performance.now() + PATIENCE_MS; ; await pause(POLL_MS)) {
    const lacking = readOnlyTopics(operation, await operation.view()).filter(({ reports }) =>
      reports.some((report) => report === undefined || report.problem === BELOW_MIN_ISR),
    )
    if (lacking.length === 0) return
    if (performance.now() > untilMs) throw refusal(['the failover would wait for these', ...problemLines(lacking)])
  }
}

/** The source may be gone, so this is what the coordinator last found while it could reach it. */
function leftBehind(operation: MirrorOperation, view: MirrorView, names: readonly string[]) {
  const pass = operation.passIn(view)
  const matches = matcherOf(operation.options.topics ?? '.*')
  const remarks = (pass?.lastKnown ?? []).filter(({ topics }) => topics?.some(matches) ?? true)
  const textsOf = (...kinds: Remark['kind'][]) =>
    remarks.flatMap(({ kind, text }) => (kinds.includes(kind) ? text : []))

  const gaps = textsOf('gap', 'problem')
  const checked = new Set(pass?.checkedTopics)
  const unchecked = names.filter((name) => !checked.has(name))
  if (unchecked.length > 0)
    gaps.push(
      `it is unknown whether the offsets, holds and schemas of these are up to date, because the broker that coordinates the mirror has not compared them with ${operation.name}: ${someOf(unchecked)}`,
    )
  return { gaps, notices: textsOf('notice') }
}
