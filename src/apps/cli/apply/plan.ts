// A plan is the difference between a cluster and a file, with the requests that remove it.
import { type Client, RefusedError } from '../../../client/client.ts'
import { shownText } from '../table.ts'

export const PRUNABLE = ['topics', 'configs', 'acls', 'quotas'] as const
export type Prunable = (typeof PRUNABLE)[number]

/** A line of the difference, and an entry of the JSON. */
export interface Change {
  readonly action: 'add' | 'change' | 'delete'
  readonly kind: 'topic' | 'acl' | 'quota'
  readonly name: string
  /** `partitions`, `replication-factor`, a config or a quota. Without it, the change is about all that `name` names. */
  readonly key?: string
  readonly from?: string
  readonly to?: string
  /** It says which records the change deletes, if it may delete any. */
  readonly deletes?: string
  readonly note?: string
}

/** A step is one request. */
export interface Step {
  /** The line of the file that asks for it. */
  readonly source?: string
  readonly changes: readonly Change[]
  /** Resolves to a line for each error. With `validateOnly` it changes nothing. */
  send(client: Client, validateOnly: boolean): Promise<readonly string[]>
}

export interface Plan {
  readonly steps: readonly Step[]
  /** A line for each thing that cannot be done. */
  readonly refusals: readonly string[]
}

export function changesOf(steps: readonly Step[]): Change[] {
  return steps.flatMap(({ changes }) => changes)
}

/** Resolves to the errors of the step, each with its line. */
export async function errorsOf({ source, send }: Step, client: Client, validateOnly: boolean): Promise<string[]> {
  const errors = await send(client, validateOnly).catch((error) => {
    if (error instanceof RefusedError) return [error.message]
    throw error
  })
  return errors.map((line) => (source === undefined ? line : `${source}: ${line}`))
}

export function differenceText(changes: readonly Change[]): string {
  const deleting = changes.filter(({ deletes }) => deletes !== undefined).length
  const sum = `${countText(changes)}${deleting === 0 ? '' : `, ${deleting} of which ${deleting === 1 ? 'deletes' : 'delete'} data`}`
  return [...changes.map(lineOf), sum].join('\n')
}

export function countText({ length }: readonly Change[]): string {
  return `${length} ${length === 1 ? 'change' : 'changes'}`
}

function lineOf({ action, kind, name, key, from, to, deletes, note }: Change): string {
  const sign = { add: '+', change: '~', delete: '-' }[action]
  const values = [from, to].flatMap((value) => (value === undefined ? [] : value || '""')).join(' -> ')
  const remark = deletes === undefined ? note && `  (${note})` : `  DELETES DATA: ${deletes}`
  return shownText(`${sign} ${kind} ${name}${key === undefined ? '' : `: ${key} ${values}`}${remark ?? ''}`)
}
