// Deliberate bugs in the growth of a topic.

import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { AddedPartitions } from '../../../../src/features/growth/coordinator/added-partitions.ts'
import { CurrentMetadata, type Decision } from '../../../../src/features/growth/coordinator/current-metadata.ts'
import { Holds, NOTHING_HELD } from '../../../../src/features/growth/coordinator/holds.ts'
import { KeyGate } from '../../../../src/features/growth/shard/key-gate.ts'
import { ParentDrop } from '../../../../src/features/growth/shard/moves/parent-drop.ts'
import { ParentSource } from '../../../../src/features/growth/shard/moves/parent-source.ts'
import type { Canary } from '../../../simulation/canary.ts'
import { around, replaceMethod } from '../../../simulation/replace-method.ts'
import type { GrowthClimate } from './play.ts'

export const CANARIES: Readonly<Record<string, Canary<GrowthClimate>>> = {
  'a parent takes strays after its cut': {
    breaks: /beyond the cut|reads out of order/,
    install: () => replaceMethod(KeyGate.prototype, 'checkKeys', () => () => ErrorCode.None),
  },
  'a group gets a child before it has read the parent': {
    breaks: /reads out of order/,
    install: () => replaceMethod(Holds.prototype, 'heldIn', () => () => NOTHING_HELD),
  },
  'a coordinator takes its metadata to be current': {
    breaks: /would skip its records|reads out of order/,
    climate: { hasStaleCoordinator: true },
    install: () =>
      replaceMethod(CurrentMetadata.prototype, 'decide', () => (_: object, decision: Decision) => decision.make()),
  },
  'a child gets an empty copy': {
    breaks: /has lost once/,
    install: () =>
      around(ParentSource.prototype, 'read', async (read, _, request) => ({
        ...(await read(request)),
        records: new Uint8Array(),
      })),
  },
  'a parent reports a drop that it has not done': {
    breaks: /whose key has moved|is at .* and at|reads out of order/,
    install: () => replaceMethod(ParentDrop.prototype, 'isDone', () => () => true),
  },
  'a group gets no offset in an added partition': {
    breaks: /would skip its records/,
    hint: 697_315_683,
    install: () => replaceMethod(AddedPartitions.prototype, 'onMetadata', () => () => undefined),
  },
}
