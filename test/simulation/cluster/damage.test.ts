// Whole brokers under faults, of which one has a disk that damages its files. More seeds:
// `npm run sim -- --damage --seeds 1000`.
import { expect, test } from 'vitest'
import { MetadataCopies } from '../../../src/cluster/raft/store/copies/metadata-copies.ts'
import { DamageMarks } from '../../../src/server/broker/lifecycle/damage-marks.ts'
import { LostWrites } from '../../../src/storage/shard-storage/recovery/lost-ends.ts'
import { Inspector } from '../../../src/storage/upkeep/repair/inspector.ts'
import { isFullTier } from '../../kit/tier.ts'
import type { Canary } from '../canary.ts'
import { testCanaries } from '../histories.ts'
import { replaceMethod } from '../replace-method.ts'
import { DamagedWorld } from './world.ts'

const SEEDS = 12
const CANARY_SEEDS = 100
const LOSES =
  /was acknowledged, and is lost|was acknowledged, and the last is|read beyond the end|is committed at broker|committed \d+, and gets/

const CANARIES: Readonly<Record<string, Canary>> = {
  'a damaged replica is not marked': {
    seed: 474,
    breaks: LOSES,
    install: () => {
      const undos = [
        replaceMethod(DamageMarks.prototype, 'ensure', () => async () => undefined),
        replaceMethod(DamageMarks.prototype, 'submit', () => () => undefined),
      ]
      return () => undos.map((undo) => undo())
    },
  },
  'lost journal writes concern no partition': {
    seed: 74,
    breaks: LOSES,
    install: () => replaceMethod(LostWrites.prototype, 'exposureOf', () => () => 'none'),
  },
  'a corrupt segment is taken for intact': {
    breaks: /bad CRC|no whole batch|differ at/,
    install: () => replaceMethod(Inspector.prototype, 'inspect', () => async () => true),
  },
  'the metadata log is not mended from its copy': {
    seed: 62,
    breaks: /is corrupt at position|is not JSON/,
    install: () => replaceMethod(MetadataCopies.prototype, 'mend', () => async () => undefined),
  },
}

test.runIf(isFullTier)(`damage to one broker costs nothing: ${SEEDS} seeds`, async () => {
  let marks = 0
  for (let seed = 1; seed <= SEEDS; seed++) marks += (await new DamagedWorld(seed).run()).marks
  expect(marks).toBeGreaterThan(0)
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new DamagedWorld(seed).run())
