// Says which groups retention will overtake, and what holds up share groups, for views. Pure.
import { durationText } from '../../base/lib/duration-text.ts'
import { nameOf } from '../partitions.ts'
import type { GroupDescription } from './groups.ts'

type Groups = readonly Pick<GroupDescription, 'group' | 'offsets'>[]

const QUEUE_LINES_MAX = 20

export function dataLossLines(groups: Groups): string[] {
  return [...groups.flatMap(queueLines), ...forecastLines(groups)]
}

function queueLines({ group, offsets }: Groups[number]): string[] {
  const lines = offsets.flatMap((each) => {
    const { notices = [], lost, overtaken } = each.records ?? {}
    return [
      ...notices,
      ...(lost ? [`${lost} offsets were deleted, compacted away or given up as lost before they were settled`] : []),
      ...(overtaken ? [`up to ${overtaken} unsettled records have been deleted since the group's last fetch`] : []),
    ].map((text) => `${group}: ${nameOf(each)}: ${text}`)
  })
  const left = lines.splice(QUEUE_LINES_MAX).length
  return left === 0 ? lines : [...lines, `${group}: ${left} more notices`]
}

/** Returns a line for the most urgent partition of each group, and one for those without a forecast. */
function forecastLines(groups: Groups): string[] {
  return groups.flatMap(({ group, offsets }) => {
    const unknown = offsets.filter(({ secondsToDataLoss }) => secondsToDataLoss === null)
    const [first, ...later] = offsets
      .flatMap((each) =>
        typeof each.secondsToDataLoss === 'number' ? { name: nameOf(each), seconds: each.secondsToDataLoss } : [],
      )
      .sort((a, b) => a.seconds - b.seconds)
    const more = (count: number) => (count === 0 ? '' : ` and ${count} more`)
    const lines =
      unknown.length === 0
        ? []
        : [`${group}: the time until data loss is unknown in ${nameOf(unknown[0]!)}${more(unknown.length - 1)}`]
    if (first === undefined) return lines
    const when =
      first.seconds === 0
        ? 'are past their retention'
        : `will be past their retention in ${durationText(first.seconds)} at this pace`
    return [
      `${group}: unread records of ${first.name} ${when}${later.length === 0 ? '' : `; ${later.length} more at risk`}`,
      ...lines,
    ]
  })
}
