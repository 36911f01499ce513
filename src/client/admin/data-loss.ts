// Says which groups retention will overtake, for views. Pure.
import { durationText } from '../../lib/duration-text.ts'
import type { GroupDescription } from './groups.ts'
import { nameOf } from './partitions.ts'

/** Returns a line for the most urgent partition of each group, and one for those without a forecast. */
export function dataLossLines(groups: readonly Pick<GroupDescription, 'group' | 'offsets'>[]): string[] {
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
