// Collects what a pass over a source has to say, and which topics each remark concerns. Pure.

import type { Remark } from '../../base/model/mirror.ts'
import { RefusedError } from '../../client/client.ts'
import { isTransient } from '../../client/routing/retries.ts'
import { firstLineOf } from './source.ts'

/** A report has at most this many lines of each kind, so that a source with many faults cannot flood the log. */
const LINES_MAX = 100

export const ALL_TOPICS = null

type Topics = Remark['topics']

export class Remarks {
  readonly all: Remark[] = []

  add(kind: Remark['kind'], topics: Topics, text: string): void {
    this.all.push({ kind, topics, text })
  }

  /** Only a refusal that the protocol calls final is a problem. Any other error may be gone in the next pass. */
  addError(topics: Topics, what: string, error: unknown): void {
    const isFinal = error instanceof RefusedError && !isTransient(error)
    this.add(isFinal ? 'problem' : 'failure', topics, `${what}${what === '' ? '' : ': '}${firstLineOf(error)}`)
  }

  /** Returns the texts of these kinds. With `names`, it leaves out the remarks about other topics. */
  lines(kinds: readonly Remark['kind'][], names?: readonly string[]): string[] {
    const wanted = new Set(names)
    const found = this.all.filter(
      ({ kind, topics }) =>
        kinds.includes(kind) && (names === undefined || (topics?.some((name) => wanted.has(name)) ?? true)),
    )
    const lines = [...new Set(found.map(({ text }) => text))]
    return lines.length > LINES_MAX ? [...lines.slice(0, LINES_MAX), `and ${lines.length - LINES_MAX} more`] : lines
  }
}

/**
 * Remembers the remarks about each topic from the last pass that could examine it. A failover happens when the source
 * is gone, so it can name only what was found before.
 */
export class LastKnown {
  #remarks: Remark[] = []
  #checked = new Set<string>()

  /** The remarks of each kind are cut off as in a report, since they travel with every view. */
  get remarks(): Remark[] {
    const kinds = ['gap', 'problem', 'notice'] as const
    return kinds.flatMap((kind) => {
      const all = this.#remarks.filter((each) => each.kind === kind)
      const rest = { kind, topics: ALL_TOPICS, text: `and ${all.length - LINES_MAX} more` }
      return all.length > LINES_MAX ? [...all.slice(0, LINES_MAX), rest] : all
    })
  }

  isChecked(topic: string): boolean {
    return this.#checked.has(topic)
  }

  /** `examined` has the topics that the pass has compared, and `readOnly` all that still mirror the source. */
  update({ all }: Remarks, examined: readonly string[], readOnly: readonly string[]): void {
    const failures = all.filter(({ kind }) => kind === 'failure')
    const failed = new Set(failures.flatMap(({ topics }) => topics ?? examined))
    const renewed = new Set(examined.filter((name) => !failed.has(name)))
    const outdated = new Set(readOnly.filter((name) => !renewed.has(name)))
    this.#checked = new Set(readOnly.filter((name) => renewed.has(name) || this.#checked.has(name)))

    // Without a failure, the pass has also looked at the topics that have no mirror yet.
    const mirrored = new Set(readOnly)
    const isKept = (name: string) => outdated.has(name) || (failures.length > 0 && !mirrored.has(name))
    const byText = new Map<string, Remark>()
    for (const remark of this.#remarks) byText.set(remark.text, { ...remark, topics: remark.topics!.filter(isKept) })
    for (const remark of all.filter(({ kind }) => kind !== 'failure')) {
      const topics = new Set([...(byText.get(remark.text)?.topics ?? []), ...(remark.topics ?? examined)])
      byText.set(remark.text, { ...remark, topics: [...topics] })
    }
    this.#remarks = [...byText.values()].filter(({ topics }) => topics!.length > 0)
  }
}
