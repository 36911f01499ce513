// Evaluates the rules of examples/prometheus/alerts.yml over scraped metrics, with Prometheus' promtool.

import { execFile, spawnSync } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { temporaryDirectory } from '../kit/directories.ts'

const RULES = fileURLToPath(new URL('../../examples/prometheus/alerts.yml', import.meta.url))
export const hasPromtool = spawnSync('promtool', ['--version']).status === 0
export const rulesText = await readFile(RULES, 'utf8')
export const ALERTS = Array.from(rulesText.matchAll(/- alert: (\w+)/g), ([, name]) => name!)
/** This is longer than any rule waits. */
const MINUTES = 7

/** The text of /metrics by instance; null if the scrape has failed. */
export type Scrapes = Readonly<Record<string, string | null>>

/**
 * Resolves to `name: summary` of each alert that fires if `before` is scraped once, and then `after` for some minutes.
 */
export async function firingAlerts(before: Scrapes, after: Scrapes): Promise<string[]> {
  const first = samplesOf(before)
  const later = samplesOf(after)
  const input = Array.from(new Set([...first.keys(), ...later.keys()]), (series) => {
    const value = later.get(series)
    const rest = value === undefined ? ['stale'] : Array.from({ length: MINUTES }, () => value)
    return { series, values: [first.get(series) ?? '_', ...rest].join(' ') }
  })
  // promtool cannot list alerts. So the test expects none, and its failure reports those that fired.
  const expected = ALERTS.map((alertname) => ({ alertname, eval_time: `${MINUTES}m`, exp_alerts: [] }))
  const tests = [{ interval: '1m', input_series: input, alert_rule_test: expected }]
  const directory = temporaryDirectory('alerts')
  try {
    const file = join(directory, 'test.yml')
    await writeFile(file, JSON.stringify({ rule_files: [RULES], tests }))
    const { error, output } = await promtool('test', 'rules', file)
    const fired = Array.from(output.matchAll(/alertname="(\w+)".*\s+Annotations:\{manual="[^"]*", summary="(.*)"\}/g))
    if (error !== null && fired.length === 0) throw error
    return fired.map(([, name, summary]) => `${name}: ${summary}`)
  } finally {
    await rm(directory, { recursive: true })
  }
}

function promtool(...words: string[]): Promise<{ error: Error | null; output: string }> {
  return new Promise((resolve) => {
    execFile('promtool', words, (error, stdout, stderr) => resolve({ error, output: stdout + stderr }))
  })
}

/** Prometheus adds the labels of the target to each series, and the series `up`. Buckets are left out, for speed. */
function samplesOf(scrapes: Scrapes): Map<string, string> {
  const samples = new Map<string, string>()
  for (const [instance, text] of Object.entries(scrapes)) {
    const lines = `up ${text === null ? 0 : 1}\n${text ?? ''}`
    for (const [, name, labels, value] of lines.matchAll(/^(\w+)(?<!_bucket)(?:\{(.*)\})? (\S+)$/gm)) {
      samples.set(`${name}{job="kafka",instance="${instance}"${labels === undefined ? '' : `,${labels}`}}`, value!)
    }
  }
  return samples
}
