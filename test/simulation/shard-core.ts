// A real shard core, for the simulations that assemble single features.
import { LIMITS } from '../../src/base/config/limits.ts'
import { loadSettings } from '../../src/base/config/settings.ts'
import { standIn } from '../../src/base/native/stand-in/stand-in.ts'
import { createLog } from '../../src/base/observe/log.ts'
import { MetadataImage } from '../../src/cluster/metadata/image.ts'
import { createShardCore, type ShardCore } from '../../src/server/shard/shard-core.ts'
import { createSharedMemory } from '../../src/server/shard/shared-memory.ts'
import { FakeDisk, fakeEnv } from '../cluster/raft/fake-disk.ts'
import { arena } from './replication/memory.ts'

export function notSimulated(): never {
  throw new Error('the simulation does not have this part of a shard')
}

/** Its memory takes longer to create than a history takes to run, so all nodes share it. */
const base = createShardCore(
  {
    shardIndex: 0,
    nodeId: 0,
    settings: loadSettings({ overrides: [] }).settings,
    env: fakeEnv(new FakeDisk(), 0),
    log: createLog({ level: 'fatal', thread: 'shard' }),
    native: standIn,
    shared: createSharedMemory(1, LIMITS.arenaBlockBytes),
    arena,
    arenas: [arena],
    wake: notSimulated,
  },
  new MetadataImage(),
  {
    openLog: notSimulated,
    settingsOf: notSimulated,
    onMessage: notSimulated,
    onFailure: notSimulated,
    local: notSimulated,
    wakeAgain: notSimulated,
    nowMs: notSimulated,
    wake: notSimulated,
  },
)

type Own = Pick<ShardCore, 'nodeId' | 'image' | 'routes' | 'clock' | 'random' | 'wake'> & Partial<ShardCore>

export function simulatedCore(own: Own): ShardCore {
  return { ...base, brokers: own.image.brokers, nowMs: () => own.clock.nowMs(), wakeAgain: own.wake, ...own }
}
