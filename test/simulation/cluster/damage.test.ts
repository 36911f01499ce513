// Whole brokers under faults, of which one has a disk that damages its files. More seeds:
// `npm run sim -- --damage --seeds 1000`.
import { MetadataCopies } from '../../../src/cluster/raft/store/copies/metadata-copies.ts'
import { DamageMarks } from '../../../src/server/broker/lifecycle/damage-marks.ts'
import { LostWrites } from '../../../src/storage/shard-storage/recovery/lost-ends.ts'
import { Inspector } from '../../../src/storage/upkeep/repair/inspector.ts'
import type { Canary } from '../canary.ts'
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { replaceMethod } from '../replace-method.ts'
import { type DamageClimate, JOURNAL } from './damage.ts'
import { DamagedWorld } from './world.ts'

const SEEDS = 4
const CANARY_SEEDS = 3000
const LOSES =
  /was acknowledged, and is lost|was acknowledged, and the last is|read beyond the end|is committed at broker|committed \d+, and gets/

/** A replica that has lost journal writes then has the best chance to be elected. */
const RETURNS_FIRST: DamageClimate = { returnsFirst: true, files: JOURNAL }

const CANARIES: Readonly<Record<string, Canary<DamageClimate>>> = {
  'a damaged replica is not marked': {
    hint: 298_092_840,
    climate: RETURNS_FIRST,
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
    climate: RETURNS_FIRST,
    breaks: LOSES,
    install: () => replaceMethod(LostWrites.prototype, 'exposureOf', () => () => 'none'),
  },
  'a corrupt segment is taken for intact': {
    breaks: /bad CRC|no whole batch|differ at/,
    install: () => replaceMethod(Inspector.prototype, 'inspect', () => async () => true),
  },
  'the metadata log is not mended from its copy': {
    breaks: /is corrupt at position|is not JSON/,
    install: () => replaceMethod(MetadataCopies.prototype, 'mend', () => async () => undefined),
  },
}

testHistories('damage to one broker costs nothing', SEEDS, (seed) => new DamagedWorld(seed).run(), atAll(['marks']))

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new DamagedWorld(seed, climate).run())
