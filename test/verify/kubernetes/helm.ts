// Installs Helm and the schemas, and renders the chart.
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { virtualPython } from '../../../scripts/clients/lib/python-programs.ts'
import { cached, install } from '../../kit/cache.ts'
import { runToEnd } from '../../kit/run.ts'
import { ROOT } from '../lib/verify.ts'

const HELM = '4.2.0'
const SCHEMAS = '1.37.0'
const OPERATOR = 'v0.92.1'
const CRD = 'monitoring.coreos.com_servicemonitors.yaml'

export const CHART = 'examples/helm/millrace'

// biome-ignore lint/suspicious/noExplicitAny: Kubernetes' schemas have validated it, and they are its type.
export type Manifest = any

export function tools() {
  const helm = cached(`helm-${HELM}`, (empty) => {
    install(['micromamba', 'create', '-y', '-p', join(empty, 'env'), '-c', 'conda-forge', `kubernetes-helm=${HELM}`])
  })
  const operator = cached(`prometheus-operator-${OPERATOR}`, (empty) => {
    const module = `github.com/prometheus-operator/prometheus-operator@${OPERATOR}`
    const { Dir } = JSON.parse(install(['go', 'mod', 'download', '-json', module], { cwd: empty }))
    copyFileSync(join(Dir, 'example/prometheus-operator-crd', CRD), join(empty, CRD))
  })
  const python = virtualPython(`kubernetes-validate-${SCHEMAS}`, { 'kubernetes-validate': SCHEMAS })
  return { helm: join(helm, 'env/bin/helm'), crd: join(operator, CRD), python }
}

/** Rejects with Helm's message. */
export function helm(...words: readonly string[]): Promise<string> {
  return runToEnd([tools().helm, ...words], { cwd: ROOT })
}

/** Rejects unless every manifest of the YAML passes its schema. */
export async function validated(yaml: string): Promise<Manifest[]> {
  const { python, crd } = tools()
  const program = fileURLToPath(new URL('schemas.py', import.meta.url))
  return JSON.parse(await runToEnd([python, program, crd], { input: yaml }))
}
