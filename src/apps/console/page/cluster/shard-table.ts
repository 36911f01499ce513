// The table that shows how busy each shard of a broker has been since the last poll.
import type { ShardTime } from '../../../../base/model/private-calls.ts'
import type { ShardsResponse } from '../../responses.ts'
import { get } from '../api.ts'
import { element, fill, problemList } from '../dom.ts'
import { UNKNOWN } from '../format.ts'
import { table } from '../table.ts'
import { shareOf } from './loads.ts'

export class ShardTable {
  readonly element = element('div')
  readonly #node: string
  #last: ShardsResponse['report'] = null

  constructor(node: string) {
    this.#node = node
  }

  async poll(signal: AbortSignal): Promise<void> {
    const { report, problem } = await get<ShardsResponse>('broker-shards', { node: this.#node }, signal).catch(
      (error) => {
        fill(this.element)
        throw error
      },
    )
    const before = this.#last
    this.#last = report
    if (report === null) return fill(this.element, problemList([problem!]))
    const cellOf = (time: 'ranMs' | 'waitedMs') => (row: ShardTime) => meterOf(shareOf(before, report, row, time))
    const columns = [
      { title: 'Shard', cell: ({ shard, thread }: ShardTime) => `${shard}${thread === 'shard' ? '' : `, ${thread}`}` },
      { title: 'Busy', isNumber: true, cell: cellOf('ranMs') },
      { title: 'Waiting for a core', isNumber: true, cell: cellOf('waitedMs') },
    ]
    fill(this.element, table('Shards', columns, report.threads))
  }
}

export function meterOf(share: number | null): HTMLElement | string {
  if (share === null) return UNKNOWN
  const percent = Math.round(100 * share)
  const meter = element('meter', { class: 'minor', max: '100', value: `${percent}`, 'aria-hidden': 'true' })
  return element('span', {}, meter, `${percent} %`)
}
