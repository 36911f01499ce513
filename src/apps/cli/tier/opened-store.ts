// Opens the store that a command's settings name, and reads the folders that its options select. An error in one folder
// does not stop the others.

import { loadSettings, type Settings } from '../../../base/config/settings.ts'
import { realRandom } from '../../../base/lib/real-env.ts'
import { loadNative } from '../../../base/native/load.ts'
import type { Part, Report } from '../../../services/backup/state.ts'
import { type NamedState, newestOfEach, SavedStates } from '../../../services/tier/cluster/saved-states.ts'
import { type Folder, Folders } from '../../../services/tier/folders.ts'
import { openStore } from '../../../services/tier/stores/open-store.ts'
import type { Store } from '../../../services/tier/stores/store.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'

export interface TierOptions {
  /** The settings file. */
  readonly file: string | undefined
  readonly override?: string[]
  readonly topic?: string
  readonly folder?: string
  readonly all?: boolean
  readonly as?: string
  readonly state?: string
  readonly skip?: Part[]
  readonly quick?: boolean
  readonly acceptLoss?: boolean
  readonly force?: boolean
  readonly yes?: boolean
  readonly dryRun?: boolean
  readonly replicationFactor?: number
  /** Tells the user why the command takes long. */
  say(line: string): void
}

export interface OpenedStore {
  readonly options: TierOptions
  readonly settings: Settings
  readonly url: string
  readonly store: Store
  readonly folders: Folders
  readonly found: readonly Folder[]
  readonly states: readonly NamedState[]
  /** It has a line for each state that is corrupt. */
  readonly damages: readonly string[]
  readonly report: Report
}

export function settingsOf({ file, override = [] }: TierOptions): Settings {
  return loadSettings({ ...(file !== undefined && { file }), overrides: override, environment: process.env }).settings
}

/** `action` resolves to the command's JSON. What it has done before an error is still shown. */
export async function reporting(action: (report: Report) => Promise<unknown>): Promise<Result> {
  const report: Report = { done: [], warnings: [], errors: [] }
  const json = await action(report).catch(({ message }: Error) => {
    report.errors.push(message)
    if (report.done.length + report.warnings.length === 0) throw new InputError(report.errors.join('; '))
    return null
  })
  return {
    json,
    text: report.done.map(shownText).join('\n'),
    warnings: report.warnings.map(shownText),
    errors: report.errors.map(shownText),
  }
}

export function withStore(options: TierOptions, action: (opened: OpenedStore) => Promise<unknown>): Promise<Result> {
  return reporting(async (report) => {
    const settings = settingsOf(options)
    if (settings.tier === null) throw new Error('millrace.tier.url is not set: name the settings file of a broker')
    const store = openStore(settings.tier, loadNative())
    try {
      const { states, damages } = await new SavedStates(store).list()
      const folders = new Folders(store, realRandom, newestOfEach(states))
      const found = [] as Folder[]
      for (const name of await folders.names()) {
        if (name !== (options.folder ?? name) || !name.startsWith(options.topic?.slice(0, 200) ?? '')) continue
        await folders.read(name).then(
          (folder) => folder && folder.topic.name === (options.topic ?? folder.topic.name) && found.push(folder),
          ({ message }) => report.errors.push(message),
        )
      }
      const wanted = options.folder === undefined ? options.topic : `folder ${options.folder}`
      if (wanted !== undefined && found.length === 0)
        throw new Error(`the store has no ${wanted}: see \`millrace tier list\``)
      return await action({
        options,
        settings,
        url: settings['millrace.tier.url']!,
        store,
        folders,
        found,
        states,
        damages,
        report,
      })
    } finally {
      store.close()
    }
  })
}

export function requireChoice({ all, topic, folder }: TierOptions, verb: string): void {
  if (!all && (folder ?? topic) === undefined) throw new InputError(`name what to ${verb}: --topic, --folder or --all`)
}

export function summaryOf({ name, topic, manifests, deletedAtMs }: Folder) {
  return {
    folder: name,
    topic: topic.name,
    partitions: topic.partitions,
    bytes: [...manifests.values()].flatMap(({ runs }) => runs).reduce((sum, { bytes }) => sum + bytes, 0),
    deletedAt: deletedAtMs === null ? null : new Date(deletedAtMs).toISOString(),
    offsets: Array.from(manifests, ([partition, { startOffset, endOffset }]) => ({
      partition,
      startOffset,
      endOffset,
    })),
  }
}
