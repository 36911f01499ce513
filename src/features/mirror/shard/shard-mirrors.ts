// Watches the metadata for the first mirror topic, and loads the code for it only then.
//
// Owner: the shard.

import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { LocalLogs } from '../../../server/shard/local-logs.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { ShardPart } from '../../../server/shard/shard-part.ts'
import type { MirrorSource } from '../config/sources.ts'
import { allMirrors, isMirrorConfig, mirroredTopicOf } from '../metadata/mirrors.ts'
import { isReadOnly } from '../model/mirror.ts'
import type { ChargeMirror, MirrorLeader } from './mirror-leader.ts'

export class ShardMirrors implements ShardPart, ImageListener {
  /** It is null until there is a mirror topic. */
  leader: MirrorLeader | null = null
  readonly #core: ShardCore
  readonly #logs: LocalLogs
  readonly #charge: ChargeMirror
  /** It is null while the sources are those of the node's start. */
  #reloaded: readonly MirrorSource[] | null = null
  #isOpen = false
  #hasChanged = true

  constructor(core: ShardCore, logs: LocalLogs, charge: ChargeMirror = async () => 0) {
    this.#core = core
    this.#logs = logs
    this.#charge = charge
  }

  /** The logs are recovered, and the journal is open. */
  open(): void {
    this.#isOpen = true
    this.onMetadataApplied()
  }

  hiddenConfigChanged(name: string): void {
    this.#hasChanged ||= isMirrorConfig(name)
    const topic = mirroredTopicOf(this.#core.image, name)
    if (topic !== undefined) this.#logs.manager.reconfigure(topic.name)
  }

  onMetadataApplied(): void {
    if (!this.#isOpen) return
    if (this.leader !== null) this.leader.onMetadata(this.#hasChanged)
    else if (this.#hasChanged && allMirrors(this.#core.image).topics.some(({ state }) => isReadOnly(state)))
      this.#load()
    this.#hasChanged = false
  }

  useSources(sources: readonly MirrorSource[], changed: string): void {
    this.#reloaded = sources
    this.leader?.reconnect(changed)
  }

  beginClose(): void {
    this.close()
  }

  async close(): Promise<void> {
    this.#isOpen = false
    await this.leader?.close()
  }

  async #load(): Promise<void> {
    const { MirrorLeader } = await import('./mirror-leader.ts')
    if (!this.#isOpen) return
    const sources = () => this.#reloaded ?? this.#core.settings.mirrorSources
    this.leader ??= new MirrorLeader(this.#core, this.#logs, this.#charge, sources)
    this.leader.onMetadata(true)
  }
}
