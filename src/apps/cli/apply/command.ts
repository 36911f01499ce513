// `millrace apply`: brings topics, configs, ACLs and quotas to what a file says.
//
// Nothing changes until the whole file is read, the broker has validated every step, and the user has agreed to the
// difference. The first step that fails ends the run, and another run plans the rest.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, InvalidArgumentError } from 'commander'
import { formatAddress } from '../../../base/config/listeners.ts'
import { type Client, isRequestFailure } from '../../../client/client.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { type Amount, showingProgress } from '../progress.ts'
import { type RemoteOptions, type Result, remote, reportingErrors, runRemote } from '../remote.ts'
import { InputError, type Terminal } from '../terminal.ts'
import {
  changesOf,
  countText,
  differenceText,
  errorsOf,
  type Plan,
  PRUNABLE,
  type Prunable,
  type Step,
} from './plan.ts'
import { planAcls, planQuotas } from './security-plan.ts'
import { planTopics, unprunedLines } from './topic-plan.ts'
import { type Wanted, wantedOf } from './wanted.ts'
import { readYaml } from './yaml-value.ts'

const UNCHANGED = 'nothing was changed'
/** A broker learns of a change a moment after the controller has acknowledged it. */
const SETTLE_ROUNDS = 20
const SETTLE_MS = 250

interface ApplyOptions extends RemoteOptions {
  readonly yes?: boolean
  readonly force?: boolean
  readonly prune?: readonly Prunable[]
}

export function addApplyCommand(parent: Command, terminal: Terminal): void {
  remote(parent.command('apply').description('Bring topics, configs, ACLs and quotas to what a file says.'))
    .argument('<topics.yaml>')
    .option('--dry-run', 'show the difference, and change nothing')
    .option('-y, --yes', 'apply without asking; needed unless stdin is a terminal')
    .option('--force', 'also add partitions to topics that have keys')
    .option('--prune <kind,...>', `delete what the file does not have: ${PRUNABLE.join(', ')}`, collectPrunable)
    .action((file: string, options: ApplyOptions) =>
      reportingErrors(terminal, async () => {
        const wanted = wantedOf(await readYaml(file))
        for (const kind of options.prune ?? []) {
          const section = kind === 'configs' ? 'topics' : kind
          if (wanted[section] === undefined)
            throw new InputError(`--prune ${kind} needs the section ${section} in ${file}`)
        }
        await runRemote({ ...options, dryRun: false }, terminal, (client) => apply(client, wanted, options, terminal))
      }),
    )
}

function collectPrunable(text: string, earlier: readonly Prunable[] = []): Prunable[] {
  const kinds = text.split(',') as Prunable[]
  if (kinds.some((kind) => !PRUNABLE.includes(kind)))
    throw new InvalidArgumentError(`The kinds are ${PRUNABLE.join(', ')}.`)
  return [...earlier, ...kinds]
}

async function apply(client: Client, wanted: Wanted, options: ApplyOptions, terminal: Terminal): Promise<Result> {
  const { json, yes, dryRun: isDryRun = false, prune = [] } = options
  const plan = () => planOf(client, wanted, options)
  const { steps, refusals } = await plan()
  const changes = changesOf(steps)
  const warnings = prune.includes('topics') ? await unprunedLines(client) : []
  const result = (text: string, errors: readonly string[] = [], applied = 0) => ({
    json: { isDryRun, changes, applied, errors },
    text,
    warnings,
    errors,
  })
  const invalid = [...refusals]
  for (const step of steps) invalid.push(...(await errorsOf(step, client, true)))
  if (invalid.length > 0) return result('', [...invalid, UNCHANGED])
  if (steps.length === 0) return result('nothing to do')
  if (!json) terminal.writeOut(differenceText(changes))
  if (isDryRun) return result('')
  if (!yes) {
    const ask = terminal.streams?.ask
    if (ask === undefined) return result('', [`${UNCHANGED}: without a terminal, pass --yes`])
    if (json || !terminal.streams!.isShown) terminal.writeError(differenceText(changes))
    const answer = await ask(`Apply to the cluster of ${formatAddress(client.address)}? [y/N] `)
    if (!/^y(es)?$/i.test(answer.trim())) return result('', [UNCHANGED])
    if (JSON.stringify(changesOf((await plan()).steps)) !== JSON.stringify(changes))
      return result('', [`${UNCHANGED}: the cluster has changed since the difference was shown`])
  }
  const { applied, errors } = await carryOut(client, steps, terminal)
  if (errors.length > 0)
    return result('', [...errors, `applied the first ${applied} of ${countText(changes)}`], applied)
  if (!(await hasSettled(plan))) terminal.writeError('millrace: the broker does not show every change yet')
  return result(`applied ${countText(changes)}`, [], applied)
}

/** ACLs come last, because they may take away rights that the other steps need. */
async function planOf(client: Client, { topics, quotas, acls }: Wanted, options: ApplyOptions): Promise<Plan> {
  const { prune = [], force = false } = options
  const { steps = [], refusals = [] } = topics ? await planTopics(client, topics, prune, force) : {}
  const all = [
    ...steps,
    ...(quotas ? await planQuotas(client, quotas, prune.includes('quotas')) : []),
    ...(acls ? await planAcls(client, acls, prune.includes('acls')) : []),
  ]
  return { steps: all.filter(({ changes }) => changes.length > 0), refusals }
}

function carryOut(client: Client, steps: readonly Step[], terminal: Terminal) {
  let applied = 0
  const total = changesOf(steps).length
  const sample = (): Amount => ({ done: applied, total, unit: 'changes' })
  return showingProgress(terminal, sample, async () => {
    for (const step of steps) {
      const errors = await errorsOf(step, client, false).catch((error) => {
        if (error instanceof ConnectionError) return [`${error.message}: the outcome of the last request is unknown`]
        throw error
      })
      if (errors.length > 0) return { applied, errors }
      applied += step.changes.length
    }
    return { applied, errors: [] }
  })
}

/** Waits until another run would find nothing to do. */
async function hasSettled(plan: () => Promise<Plan>): Promise<boolean> {
  for (let round = 0; round < SETTLE_ROUNDS; round++) {
    try {
      const { steps, refusals } = await plan()
      if (steps.length + refusals.length === 0) return true
    } catch (error) {
      if (isRequestFailure(error)) return false
      throw error
    }
    await sleep(SETTLE_MS)
  }
  return false
}
