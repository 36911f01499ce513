// Opens the store of tiered storage for a subcommand, and reads the folders that its flags select. A folder has the
// objects of one tiered topic, with a manifest for each partition that lists them. Every subcommand of `millrace tier`
// begins here, and so does `millrace state list`.
//
// The command accesses the store itself, on its main thread, with the settings of a broker. So it also works when the
// cluster is gone. A folder that cannot be read is reported, and does not stop the others.

import type { Result } from '../../../apps/cli/remote.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { realRandom } from '../../../base/lib/real-env.ts'
import { loadNative } from '../../../base/native/load.ts'
import type { Report } from '../../../services/transfer/report.ts'
import { TOPIC_PREFIX_LENGTH } from '../config/topic-tiering.ts'
import { type NamedState, newestOfEachCluster, SavedStates } from '../service/cluster/saved-states.ts'
import { type Folder, Folders } from '../service/folders.ts'
import { openStore } from '../service/stores/open-store.ts'
import type { Store } from '../service/stores/store.ts'
import { loadBrokerSettings, type TierOptions } from './options.ts'
import { withReport } from './reporting.ts'

/** This is everything that a subcommand works with. It is valid until the action of `withStore` ends. */
export interface OpenedStore {
  readonly options: TierOptions
  readonly settings: Settings
  /** This is the value of `millrace.tier.url`, for messages. */
  readonly url: string
  readonly store: Store
  /** It has the operations on whole folders: survey, copy, hand over and remove. */
  readonly folders: Folders
  /** These folders match `--topic` and `--folder`. Without those flags all do, also the folders of deleted topics. */
  readonly selectedFolders: readonly Folder[]
  /** Brokers have saved these cluster states in the store. The newest comes first. */
  readonly states: readonly NamedState[]
  /** The list has a message for each saved state that is corrupt. */
  readonly stateDamages: readonly string[]
  readonly report: Report
}

/**
 * Runs `action` with the store open. The action resolves to the value that `--json` prints. If `--topic` or `--folder`
 * is given, the action runs only if at least one folder matches.
 */
export function withStore(options: TierOptions, action: (opened: OpenedStore) => Promise<unknown>): Promise<Result> {
  return withReport(async (report) => {
    const settings = loadBrokerSettings(options)
    if (settings.tier === null) throw new Error('millrace.tier.url is not set: name the settings file of a broker')
    // `settings.tier` is derived from this setting, so it is set.
    const url = settings['millrace.tier.url']!

    const store = openStore(settings.tier, loadNative())
    try {
      // The states are read first, because they also tell of the folders whose objects are all lost.
      const { states, damages: stateDamages } = await new SavedStates(store).list()
      const folders = new Folders(store, realRandom, newestOfEachCluster(states))

      const selectedFolders = await readSelectedFolders(folders, options, report)
      if (selectedFolders.length === 0) throwIfFolderWasNamed(options, report)

      return await action({ options, settings, url, store, folders, selectedFolders, states, stateDamages, report })
    } finally {
      store.close()
    }
  })
}

async function readSelectedFolders(folders: Folders, options: TierOptions, report: Report): Promise<Folder[]> {
  const selected: Folder[] = []
  for (const name of await folders.names()) {
    if (!mayBeSelected(name, options)) continue

    try {
      const folder = await folders.read(name)
      // The folder has been removed, or neither a manifest nor a saved state describes it.
      if (folder === null) continue
      if (options.topic === undefined || folder.topic.name === options.topic) selected.push(folder)
    } catch (error) {
      report.errors.push((error as Error).message)
    }
  }
  return selected
}

/** Rules a folder out by its name alone, which saves reading the manifests of all its partitions. */
function mayBeSelected(folderName: string, { folder, topic }: TierOptions): boolean {
  if (folder !== undefined && folderName !== folder) return false
  return topic === undefined || folderName.startsWith(topic.slice(0, TOPIC_PREFIX_LENGTH))
}

function throwIfFolderWasNamed({ folder, topic }: TierOptions, { errors }: Report): void {
  const wanted = folder === undefined ? topic : `folder ${folder}`
  if (wanted === undefined) return

  if (errors.length > 0) throw new Error(`the store may have ${wanted}, but could not be read`)
  throw new Error(`the store has no ${wanted}: see \`millrace tier list\``)
}
