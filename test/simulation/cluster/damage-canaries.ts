// Bugs in the detection and the repair of damage, which the simulation must find.
import { MetadataCopies } from '../../../src/cluster/raft/store/copies/metadata-copies.ts'
import { DamageMarks } from '../../../src/server/broker/lifecycle/damage-marks.ts'
import { LostWrites } from '../../../src/storage/shard-storage/recovery/lost-ends.ts'
import { Inspector } from '../../../src/storage/upkeep/repair/inspector.ts'
import type { Canary } from '../canary.ts'
import { replaceMethod } from '../replace-method.ts'
import { type DamageClimate, JOURNAL } from './damage.ts'

const LOSES =
  /was acknowledged, and is lost|was acknowledged, and the last is|read beyond the end|is committed at broker|committed \d+, and gets/

/** A replica that has lost journal writes then has the best chance to be elected. */
const RETURNS_FIRST: DamageClimate = { returnsFirst: true, files: JOURNAL }

export const CANARIES: Readonly<Record<string, Canary<DamageClimate>>> = {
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
