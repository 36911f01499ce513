// Plays made-up series of two clusters in one Prometheus through the alert rules. One of them is ill, and the healthy
// one must not silence its alerts.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../../kit/run.ts'
import type { Report } from '../lib/verify.ts'
import { ALERT_RULES } from './prometheus.ts'

/** The clusters differ in a label of their targets, or only in their ids. */
const WAYS = {
  job: { target: (site: string) => `job="${site}"`, id: () => '' },
  site: { target: (site: string) => `job="millrace",site="${site}"`, id: () => '' },
  cluster_id: { target: () => 'job="millrace"', id: (site: string) => `,cluster_id="${site}"` },
}

export async function checkTwoClusters({ directory, check }: Report): Promise<void> {
  for (const [label, { target, id }] of Object.entries(WAYS)) {
    const input_series = ['ill', 'well'].flatMap((site) =>
      [1, 2].flatMap((node) => {
        const labels = `${target(site)},instance="${site}-${node}"`
        const series = (name: string, value: number) => ({ series: name, values: `${value}+0x10` })
        return [
          series(`millrace_build_info{${labels},node="v26"${id(site)}}`, 1),
          series(`millrace_quorum_leader{${labels}}`, site === 'ill' ? -1 : 1),
          ...(node === 1 ? [series(`millrace_node_up{${labels},node="3"}`, site === 'ill' ? 0 : 1)] : []),
        ]
      }),
    )
    const promql_expr_test = ['MillraceNoController', 'MillraceNodeSilent'].map((name) => ({
      expr: `count by (${label}) (ALERTS{alertname="${name}",alertstate="firing"})`,
      eval_time: '5m',
      exp_samples: [{ labels: `{${label}="ill"}`, value: 1 }],
    }))
    const file = join(directory, 'two-clusters.yml')
    writeFileSync(file, JSON.stringify({ rule_files: [ALERT_RULES], tests: [{ input_series, promql_expr_test }] }))
    const { code, stderr } = await run(['promtool', 'test', 'rules', file])
    check(code === 0, `of two clusters that differ in ${label}, the ill one has its alerts ${stderr}`.trim())
  }
}
