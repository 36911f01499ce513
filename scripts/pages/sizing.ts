// The calculations of docs/performance.md, which size a large host and a large cluster from measured unit costs. The
// page states the same assumptions in words.
import { CONSUMERS, CPU_PER_GB, DEFAULTS, DEVICE_WRITES, REPLICATED } from './cited-results.ts'
import { table } from './markdown.ts'
import type { ResultPage } from './result-page.ts'

/** A host has four NVMe drives of 2 GB/s each, and a network of 25 Gbit/s. */
const HOST_CORES = 32
const HOST_DRIVES_GB_PER_SECOND = 8
const HOST_NETWORK_GB_PER_SECOND = 25 / 8

const RECORDS_A_DAY = 1e12
const RECORD_BYTES = 500
const REPLICAS = 3
const READERS = 3
/** The mean load may take this share of each limit. The rest is for peaks, failed hosts and the copying of replicas. */
const USABLE_SHARE = 0.4
const SECONDS_A_DAY = 86_400

const rateText = (gbPerSecond: number) => `${gbPerSecond.toFixed(1)} GB/s`
const coresText = (cores: number) => `${cores.toFixed(0)} cores`

function costOf(page: ResultPage, variant: string, measure: string): number {
  return Number(page.section(variant).median(measure, 'millrace'))
}

/** On such fast drives every load goes through the journal, as only `wide` does on every disk. */
function writesPerByte(): number {
  return costOf(DEFAULTS, 'wide', DEVICE_WRITES)
}

/** `titles` has the manual's title of each variant of the load. */
export function largeHostTable(titles: Readonly<Record<string, string>>): string {
  const variants = Object.keys(titles)
  const cpuLimits = variants.map((variant) => rateText(HOST_CORES / costOf(DEFAULTS, variant, CPU_PER_GB)))
  const driveLimit = rateText(HOST_DRIVES_GB_PER_SECOND / writesPerByte())

  return table(
    ['Limit', ...Object.values(titles)],
    [
      [`${HOST_CORES} cores`, ...cpuLimits],
      [`Drives that write ${HOST_DRIVES_GB_PER_SECOND} GB/s`, ...variants.map(() => driveLimit)],
      ['A network of 25 Gbit/s', ...variants.map(() => rateText(HOST_NETWORK_GB_PER_SECOND))],
    ],
  )
}

export function largeClusterTable(): string {
  const gbPerSecond = (RECORDS_A_DAY * RECORD_BYTES) / SECONDS_A_DAY / 1e9
  const rowOf = (resource: string, perGb: number, unit: string, hostLimit: number, text = rateText) => {
    const demand = gbPerSecond * perGb
    const hosts = Math.ceil(demand / (USABLE_SHARE * hostLimit))
    return [resource, `${Number(perGb.toPrecision(3))} ${unit}`, text(demand), `${hosts} hosts`]
  }
  // The replicated load's CPU is that of all three replicas.
  const cpuPerGb = costOf(REPLICATED, 'java', CPU_PER_GB) + READERS * costOf(CONSUMERS, 'catch-up', CPU_PER_GB)

  return table(
    ['Resource', 'For each GB produced', 'For the whole load', 'That takes'],
    [
      rowOf('Network, outbound', REPLICAS - 1 + READERS, 'GB', HOST_NETWORK_GB_PER_SECOND),
      rowOf('Network, inbound', REPLICAS, 'GB', HOST_NETWORK_GB_PER_SECOND),
      rowOf('Writes to the drives', REPLICAS * writesPerByte(), 'GB', HOST_DRIVES_GB_PER_SECOND),
      rowOf('CPU', cpuPerGb, 'CPU-s', HOST_CORES, coresText),
    ],
  )
}
