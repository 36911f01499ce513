// Upgrades a secured cluster of the last release with its Prometheus, by the steps of the changelog. An alert that the
// nodes raise together must fire throughout, and no node may refuse a scrape.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createTopics, partitionsOf } from '../../kit/admin.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import { Cluster } from '../../kit/cluster.ts'
import { send } from '../../kit/http.ts'
import { freePorts } from '../../kit/ports.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'
import { installRelease, LAST_RELEASE, unpackRelease } from '../lib/releases.ts'
import type { Report } from '../lib/verify.ts'
import { ALERT_RULES, Prometheus } from './prometheus.ts'

const TOKEN = 'a-token-for-the-metrics'
const IDS = [1, 2, 3]
/** This broker has the only replica of a topic, and stays down. */
const DEAD = 4
const OFFLINE = 'ALERTS{alertname="MillracePartitionsOffline",alertstate="firing"}'

export async function checkUpgrade(report: Report): Promise<void> {
  const { directory, check } = report
  const release = installRelease(LAST_RELEASE.commit)
  const authority = new TestAuthority()
  const ports = await freePorts(DEAD)
  const upgraded = new Set<number>()
  class Scraped extends Cluster {
    override settingsOf(id: number) {
      const token = upgraded.has(id) && { 'millrace.http.metrics.token': TOKEN }
      return { ...super.settingsOf(id), 'millrace.http.listener': `127.0.0.1:${ports[id - 1]}`, ...token }
    }
  }
  const cluster = await new Scraped(join(directory, 'secured'), {
    ids: [...IDS, DEAD],
    rolesOf: (id) => (id === DEAD ? 'broker' : 'broker,controller'),
    launch: (id) => (upgraded.has(id) ? {} : { release }),
    client: {
      tls: { ca: authority.issuer.cert },
      sasl: { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin },
    },
    settings: {
      ...QUICK_SETTINGS,
      ...AUTHORIZER_SETTINGS,
      ...authority.storeSettings('node'),
      ...saslSettings('PLAINTEXT'),
      ...saslSettings('CONTROLLER'),
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
      'inter.broker.listener.name': 'PLAINTEXT',
    },
  }).startAll()
  const topics = [
    { name: 'lonely', assignments: [[DEAD]] },
    { name: 'orders', assignments: [IDS] },
  ]
  await cluster.withClient(1, (client) => createTopics(client, topics))
  await cluster.kill(DEAD)

  unpackRelease(LAST_RELEASE.commit, join(directory, 'last-release'))
  const targets = IDS.map((id) => `127.0.0.1:${ports[id - 1]}`)
  const oldRules = join(directory, 'last-release/examples/prometheus/alerts.yml')
  const prometheus = await Prometheus.start(report, { millrace: targets }, { name: 'upgrade', rules: [oldRules] })
  await prometheus.checkValues('before the upgrade', { 'sum(up)': 3, [`count(${OFFLINE})`]: 1 }, 120_000)
  const beganMs = Date.now()

  const tokenFile = join(directory, 'metrics-token')
  writeFileSync(tokenFile, `${TOKEN}\n`)
  await prometheus.reload({ rules: [oldRules], tokenFile })
  for (const id of IDS) {
    await cluster.stop(id)
    upgraded.add(id)
    await cluster.start(id)
    await until(
      async () => (await cluster.withClient(id, (each) => partitionsOf(each, 'orders')))[0]?.isrNodes.length === 3,
    )
    await prometheus.checkValues(`node ${id} is upgraded`, {
      'sum(up)': 3,
      'count(millrace_build_info{cluster_id!=""})': id,
    })
    check((await send(ports[id - 1]!, '/metrics')).status === 401, `node ${id} refuses a scrape without the token`)
  }

  // The new rules give some alerts further labels, so those begin anew. The old rules stay until they fire.
  await prometheus.reload({ rules: [oldRules, ALERT_RULES], tokenFile })
  await prometheus.checkValues('both rules', { [`count(${OFFLINE.replace('}', ',job="millrace"}')})`]: 1 }, 120_000)
  await prometheus.reload({ rules: [ALERT_RULES], tokenFile })
  const during = `[${Math.floor((Date.now() - beganMs) / 1000)}s:1s]`
  await prometheus.checkValues('throughout', {
    [`min_over_time((count(${OFFLINE}) > bool 0 or vector(0))${during})`]: 1,
    [`min_over_time(sum(up)${during}) >= bool 2`]: 1,
    [`count_over_time(ALERTS{alertname="MillraceNodeDown",alertstate="firing"}${during})`]: null,
  })
  await cluster.close()
  await authority.remove()
}
