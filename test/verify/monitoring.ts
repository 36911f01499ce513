// Do the metrics, the rules and the Grafana dashboard of examples/ fit together? Prometheus scrapes a single node and a
// cluster that have had work. Every query of the dashboard and every recording rule must return a series, and the
// queries of Kafka's usual dashboards must be right, also while a node is killed. The alerts must hold with two
// clusters in one Prometheus, and through the upgrade of a secured cluster.
//
//   npm run verify -- monitoring     needs Prometheus: apt-get install prometheus

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { freePorts } from '../kit/ports.ts'
import { run, runToEnd } from '../kit/run.ts'
import { type Report, ROOT, requirePrograms, verify } from './lib/verify.ts'
import { checkKilledNode, startNodes } from './monitoring/killed-node.ts'
import { ALERT_RULES, KAFKA_RULES, Prometheus } from './monitoring/prometheus.ts'
import { checkTwoClusters } from './monitoring/two-clusters.ts'
import { checkUpgrade } from './monitoring/upgrade.ts'
import { checkWideNode } from './monitoring/wide-node.ts'

const DASHBOARD = join(ROOT, 'examples/grafana/millrace.json')

await verify('monitoring', {}, async (_, report) => {
  const { directory, check } = report
  requirePrograms('prometheus', 'promtool')
  for (const [name, path] of Object.entries({ alert: ALERT_RULES, recording: KAFKA_RULES })) {
    const rules = await run(['promtool', 'check', 'rules', path])
    check(rules.code === 0, `${name} rules: ${rules.stdout.split('\n')[1]?.trim() ?? rules.stderr}`)
  }
  await checkTwoClusters(report)
  await checkUpgrade(report)
  const [metrics, ...ofCluster] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`)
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

  const prometheus = await Prometheus.start(report, { single: [metrics!], cluster: ofCluster })
  // The cluster starts afterwards, because the dashboard must work with a single node.
  await checkDashboard(prometheus, report)
  await checkKilledNode(prometheus, await startNodes(join(directory, 'cluster'), ofCluster))
  await checkWideNode(prometheus, broker.port)
  await checkRules(prometheus, report)
})

async function checkDashboard(prometheus: Prometheus, { check }: Report): Promise<void> {
  const panels: { title: string; targets: { expr: string }[] }[] = JSON.parse(readFileSync(DASHBOARD, 'utf8')).panels
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      const count = await prometheus.countSeries(
        expr.replaceAll('$instance', '.*').replaceAll('$__rate_interval', '10s'),
      )
      check(count > 0, `dashboard: ${title} has ${count > 0 ? `${count} series` : `no series for ${expr}`}`)
    }
  }
}

async function checkRules(prometheus: Prometheus, { check }: Report): Promise<void> {
  const rules = await prometheus.rules()
  const errors = rules.flatMap(({ name, lastError }) => (lastError ? `${name}: ${lastError}` : []))
  check(errors.length === 0, `${rules.length} rules are evaluated without an error ${errors.join('; ')}`.trim())
  const names = [...new Set(rules.filter(({ type }) => type === 'recording').map(({ name }) => name))]
  const counts = await Promise.all(names.map((name) => prometheus.countSeries(name)))
  const empty = names.filter((_, i) => counts[i] === 0)
  check(empty.length === 0, `each of ${names.length} recorded names has a series ${empty.join(', ')}`.trim())
}
