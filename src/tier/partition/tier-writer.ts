// A leader's changes to its partition's tier. The objects go first, then the manifest, and removals last.
import { isDeepStrictEqual } from 'node:util'
import {
  divergenceOf,
  emptyManifest,
  endingAt,
  extended,
  type LocalRange,
  type Manifest,
  type Run,
  SEE_CONFLICTS,
  startingAt,
  type TopicDescription,
} from '../format/manifest.ts'
import type { ManifestObject, Revision } from './manifest-object.ts'

export interface Leader extends LocalRange {
  readonly topicId: string
  readonly leaderEpoch: number
  readonly topic: TopicDescription
  /** It is durable on the leader's disk. */
  readonly startOffset: number
}

export interface Span {
  readonly baseOffset: number
  readonly endOffset: number
}

export class TierWriter {
  readonly object: ManifestObject
  /** This process has not swept yet, or has failed since. */
  #mayHaveOrphans = true

  constructor(object: ManifestObject) {
    this.object = object
  }

  /** Fences earlier leaders, and keeps every record. */
  claim(leader: Leader, forgetsProducers: boolean): Promise<Manifest> {
    return this.change(leader, async (manifest) =>
      forgetsProducers ? { ...manifest, producersAfter: manifest.endOffset } : manifest,
    )
  }

  /** Takes the leader's start. With `onTruncated` it also ends the manifest where it differs from the leader's log. */
  align(leader: Leader, onTruncated: ((offset: number) => void) | null): Promise<Manifest> {
    return this.change(leader, async (before) => {
      const manifest = startingAt(before, leader.startOffset)
      const offset = divergenceOf(manifest, leader)
      if (offset === null || onTruncated === null) return manifest
      onTruncated(offset)
      return endingAt(manifest, offset)
    })
  }

  /** Removes all runs, because tiering is switched off. */
  clear(leader: Leader): Promise<Manifest> {
    return this.change(leader, async (manifest) => ({
      ...endingAt(manifest, 0),
      startOffset: leader.startOffset,
      endOffset: leader.startOffset,
    }))
  }

  /** Uploads adjacent spans at once. The manifest takes those before the first that fails. */
  async append<Upload extends Span>(
    leader: Leader,
    uploads: readonly Upload[],
    put: (upload: Upload, name: string) => Promise<Run>,
  ): Promise<Manifest> {
    let failure: PromiseRejectedResult | undefined
    const written = await this.change(leader, async (manifest) => {
      if (uploads[0]?.baseOffset !== manifest.endOffset) return manifest
      const runs: Run[] = []
      for (const result of await Promise.allSettled(
        uploads.map((each) => put(each, this.object.newName(each.baseOffset, leader.leaderEpoch))),
      )) {
        if (result.status === 'rejected') failure ??= result
        else if (failure === undefined) runs.push(result.value)
      }
      this.#mayHaveOrphans ||= failure !== undefined
      return extended(manifest, runs, leader.epochs)
    })
    if (failure !== undefined) throw failure.reason
    return written
  }

  /** `derive` may upload objects. Rejects if the leader is fenced. */
  async change(leader: Leader, derive: (manifest: Manifest) => Promise<Manifest>): Promise<Manifest> {
    const before = await this.object.read()
    const old = before?.manifest ?? emptyManifest(leader.topicId, leader.topic)
    this.requireRight(old, leader)
    try {
      const manifest = { ...(await derive(old)), leaderEpoch: leader.leaderEpoch, topic: leader.topic }
      if (before !== null && !this.#mayHaveOrphans && isDeepStrictEqual(manifest, old)) return old
      const written = await this.object.write(before, manifest)
      if (this.#mayHaveOrphans || hasDropped(before, written)) await this.object.sweep(written)
      this.#mayHaveOrphans = false
      return written.manifest
    } catch (error) {
      this.#mayHaveOrphans = true
      throw error
    }
  }

  requireRight(manifest: Manifest, leader: Leader): void {
    const { folder } = this.object
    requireOwner(manifest, leader.topicId, folder)
    if (manifest.leaderEpoch > leader.leaderEpoch)
      throw new Error(
        `${folder} has the leader epoch ${manifest.leaderEpoch}, which fences this leader's ${leader.leaderEpoch}. After a restore from a backup, ${SEE_CONFLICTS}`,
      )
    if (leader.startOffset < leader.localStartOffset && manifest.endOffset < leader.localStartOffset) {
      throw new Error(
        `${folder} ends at offset ${manifest.endOffset}, but this replica has evicted up to ${leader.localStartOffset}: ` +
          'correct millrace.tier.url, or give those records up with `millrace topic delete-records`',
      )
    }
  }
}

export function requireOwner({ owner, deletedAtMs }: Manifest, topicId: string, folder: string): void {
  if (owner !== topicId)
    throw new Error(`${folder} belongs to the topic with the id ${owner}: only \`millrace tier restore\` changes that`)
  if (deletedAtMs !== null) throw new Error(`${folder} belongs to a deleted topic`)
}

/** A new leader also finds what its predecessor has left. */
function hasDropped(before: Revision | null, { manifest }: Revision): boolean {
  const names = new Set(manifest.runs.map(({ name }) => name))
  return (
    before?.manifest.leaderEpoch !== manifest.leaderEpoch || before.manifest.runs.some(({ name }) => !names.has(name))
  )
}
