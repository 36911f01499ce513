// Do the metrics, the alert rules and the Grafana dashboard of examples/ fit together? Prometheus scrapes a broker that
// has had work, and every query of the dashboard must return a series.
//
//   npm run verify -- monitoring     needs Prometheus: apt-get install prometheus
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { run, runToEnd } from '../kit/run.ts'
import { retry } from '../kit/until.ts'
import { ROOT, requirePrograms, verify } from './lib/verify.ts'

const RULES = join(ROOT, 'examples/prometheus/alerts.yml')
const DASHBOARD = join(ROOT, 'examples/grafana/millrace.json')
const TIMEOUT_MS = 60_000

await verify('monitoring', {}, async (_, { directory, check }) => {
  requirePrograms('prometheus', 'promtool')
  const rules = await run(['promtool', 'check', 'rules', RULES])
  check(rules.code === 0, `alert rules: ${rules.stdout.split('\n')[1]?.trim() ?? rules.stderr}`)
  const [metrics, prometheus] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const broker = await startBroker({
    directory: join(directory, 'data'),
    settings: { 'millrace.http.listener': metrics! },
  })
  const command = (...words: string[]) => millraceCommand([...words, '--bootstrap', `127.0.0.1:${broker.port}`])
  await runToEnd(command('produce', 'orders'), { input: 'one\ntwo\n' })
  await runToEnd(command('consume', 'orders', '--group', 'readers', '--count', '1'))
  const input = await (await fetch(`http://${metrics}/metrics`)).text()
  const lint = await run(['promtool', 'check', 'metrics'], { input })
  check(lint.code === 0, `promtool accepts the metrics ${lint.stderr}`.trim())

  const config = {
    global: { scrape_interval: '1s' },
    rule_files: [RULES],
    scrape_configs: [{ job_name: 'millrace', static_configs: [{ targets: [metrics] }] }],
  }
  writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config))
  const stderrPath = join(directory, 'prometheus.stderr')
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=samples', `--web.listen-address=${prometheus}`]
  new NodeProcess(['prometheus', ...flags], { cwd: directory, stderrPath }).expectAlive('Prometheus')
  const panels: { title: string; targets: { expr: string }[] }[] = JSON.parse(readFileSync(DASHBOARD, 'utf8')).panels
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      const count = await retry(() => countSeries(prometheus!, expr), TIMEOUT_MS).catch(() => 0)
      check(count > 0, `dashboard: ${title} has ${count > 0 ? `${count} series` : `no series for ${expr}`}`)
    }
  }
})

/** Rejects while there are none. */
async function countSeries(address: string, expression: string): Promise<number> {
  const query = expression.replaceAll('$instance', '.*').replaceAll('$__rate_interval', '10s')
  const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`)
  const { data } = (await response.json()) as { data: { result: unknown[] } }
  if (data.result.length === 0) throw new Error('no series')
  return data.result.length
}
