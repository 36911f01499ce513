// The native interface in plain Node, for one shard. It needs no add-on and is slow, but has the same contracts and
// results.
//
// `wake.ts` takes the doorbell's place (every doorbell is -1), threads are neither pinned nor named, and files are not
// locked.

import { crc32c } from '../../lib/crc32c.ts'
import type { Native } from '../contract.ts'
import { attachNote, StandInAcceptor, takeNote } from './acceptor.ts'
import { StandInBatchValidator } from './batch.ts'
import { StandInDiskQueue } from './disk-queue.ts'
import { StandInHandshaker } from './handshaker.ts'
import { resolveName } from './names.ts'
import { StandInReactor } from './reactor.ts'
import { socketPair } from './socket-pair.ts'
import { systemError } from './system-error.ts'
import { wake } from './wake.ts'

export const standIn: Native = {
  kind: 'stand-in',
  createReactor: (tables, onTick) => new StandInReactor(tables, onTick),
  createAcceptor: (onAccepted) => new StandInAcceptor(onAccepted),
  createDiskQueue: (arenas, progress, _doorbell, alignedBytesMax) =>
    new StandInDiskQueue(arenas, progress, alignedBytesMax),
  createDiskRing() {
    throw systemError('io_uring_setup', 'ENOSYS')
  },
  createBatchValidator: (arenas) => new StandInBatchValidator(arenas),
  createBatchDecompressor: () => null,
  createRecordSieve: () => null,
  createFileThreads: null,
  createHandshaker: (timeoutMs, onHandshake) => new StandInHandshaker(timeoutMs, onHandshake),
  attachNote,
  takeNote,
  crc32c,
  ringDoorbell: wake,
  resolveName,
  pinThread() {},
  unpinThread() {},
  releaseMemory() {},
  nameThread() {},
  scanFile: null,
  isAbandoned: () => false,
  evictFile() {},
  directUnitOf: () => 4096,
  socketPair,
  lockFile() {
    throw systemError('fcntl', 'ENOSYS')
  },
}
