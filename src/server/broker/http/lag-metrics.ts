// The metrics of groups and their lag, from the reports of the shards that coordinate them. Thread: control.
import { type Family, gauge, type Sample } from '../../../base/observe/prometheus.ts'
import type { GroupLag, GroupLagsLimits } from '../../shard/reports/group-lags.ts'
import { type GroupSizes, largestGroups } from '../../shard/reports/group-sizes.ts'
import type { ScrapedLags } from '../../shard/reports/lag-scrapes.ts'
import { LagSums } from '../../shard/reports/lag-sums.ts'
import { recordsBehind, worstLags } from '../../shard/reports/worst-lags.ts'

export function lagMetrics(results: readonly ScrapedLags[], limits: GroupLagsLimits): Family[] {
  const ageMs = Math.max(0, ...results.map((result) => result.ageMs))
  return [
    ...partitionLagMetrics(results, limits.groupLagsMax),
    ...summedLagMetrics(results, limits.groupLagSumsMax),
    gauge(
      'group_lags_age_seconds',
      'Age of the lag metrics: 0 unless measuring them outlasts a scrape, and NaN while that leaves some missing.',
      [{ value: ageMs / 1000 }],
    ),
  ]
}

export function memberMetrics(results: readonly GroupSizes[], countMax: number): Family[] {
  const all = results.flatMap((result) => result.sizes)
  const { sizes, leftOut } = largestGroups(all, countMax)
  return [
    gauge(
      'group_members',
      'Members of the group.',
      sizes.map(({ group, memberCount }) => ({ labels: { group }, value: memberCount })),
    ),
    gauge('group_members_left_out', 'Groups without that series.', [
      { value: results.reduce((sum, result) => sum + result.leftOut, leftOut) },
    ]),
  ]
}

/** The partitions of a share group have coordinators on several shards. */
function summedLagMetrics(results: readonly ScrapedLags[], countMax: number): Family[] {
  const sums = new LagSums(countMax)
  for (const result of results) for (const { group, topic, records } of result.sums) sums.add(group, topic, records)
  const leftOut = results.reduce((sum, result) => sum + result.sumsLeftOut, sums.leftOut)
  return [
    gauge(
      'group_topic_lag',
      'Consumer lag, summed over all partitions. NaN if one is unknown.',
      sums.all.map(({ group, topic, records }) => ({ labels: { group, topic }, value: records })),
    ),
    gauge('group_topic_lags_left_out', 'Above 0 if sums of lag are omitted.', [{ value: leftOut }]),
  ]
}

function partitionLagMetrics(results: readonly ScrapedLags[], countMax: number): Family[] {
  const all = results.flatMap(({ lags }) => lags)
  const shown = worstLags(all, countMax, ({ endOffset }) => endOffset)
  const leftOut = results.reduce((sum, result) => sum + result.leftOut, all.length - shown.length)
  const labelled = ({ group, topic, partition }: GroupLag) => ({ group, topic, partition })
  const known: Sample[] = []
  const unknown: Sample[] = []
  for (const lag of shown) {
    const { endOffset } = lag
    const cause = typeof endOffset === 'number' ? 'the settled records are not counted' : endOffset.unknown
    const value = recordsBehind(lag, endOffset)
    if (value !== null) known.push({ labels: labelled(lag), value })
    else unknown.push({ labels: { ...labelled(lag), cause }, value: 1 })
  }
  const committed = shown.filter(({ settledCount }) => settledCount === undefined)
  const shared = shown.filter(({ settledCount }) => settledCount !== undefined)
  const offsetOf = (lag: GroupLag) => ({ labels: labelled(lag), value: lag.committedOffset })
  return [
    gauge(
      'group_lag',
      'Consumer lag: records after the committed offset. In a share group: records that are not settled.',
      known,
    ),
    gauge('group_lag_unknown', '1 in place of the lag while the leader does not return its end offset.', unknown),
    gauge(
      'group_data_loss_seconds',
      'Time until retention may delete a record that the group has not consumed, at its current pace. Absent if never. NaN is unknown.',
      shown.flatMap((lag) =>
        lag.secondsToLoss === Number.POSITIVE_INFINITY ? [] : { labels: labelled(lag), value: lag.secondsToLoss },
      ),
    ),
    gauge('group_committed_offset', 'Committed offset.', committed.map(offsetOf)),
    gauge(
      'share_start_offset',
      'First offset of the partition that the share group has not settled.',
      shared.map(offsetOf),
    ),
    gauge('group_lags_left_out', 'Committed offsets without series of lag.', [{ value: leftOut }]),
  ]
}
