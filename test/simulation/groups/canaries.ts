// Bugs that are injected into the machine. The simulation must find each, or its checks are too weak.
import type { RequestEvent } from '../../../src/groups/coordinator/contract.ts'
import { ClassicGroup } from '../../../src/groups/coordinator/groups/classic/group.ts'
import { Rebalances } from '../../../src/groups/coordinator/groups/classic/rebalance.ts'
import type { Canary } from '../canary.ts'
import { around, replaceMethod } from '../replace-method.ts'
import type { Bug } from './coordinator.ts'

const HEARTBEAT = 12
const ILLEGAL_GENERATION = 22
const UNKNOWN_MEMBER_ID = 25
const FENCED_INSTANCE_ID = 82
const MEMBER_ERRORS = [ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID]
const TWO_OWNERS_IN_A_GENERATION = /of generation \d+ belongs to \S+ and to/

const isHeartbeat = ({ apiKey }: RequestEvent): boolean => apiKey === HEARTBEAT

export const CANARIES: Readonly<Record<string, Canary<never, Bug>>> = {
  'a commit is acknowledged before it is durable': {
    breaks: /was committed at \d+, found/,
    bug: { respondsBeforeAppend: true },
  },
  'an assignment is sent before it is durable': {
    breaks: TWO_OWNERS_IN_A_GENERATION,
    bug: { assignsBeforeAppend: true },
  },
  'an append that failed counts as done': {
    breaks: /was committed at \d+, found/,
    bug: { ignoresFailedAppends: true },
  },
  'tombstones are not written': {
    breaks: /is at \d+, not -1/,
    bug: { dropsTombstones: true },
  },
  'a topic that is created again inherits offsets': {
    breaks: /is at \d+, not -1/,
    bug: { seesOneTopicId: true },
  },
  'a heartbeat of an unknown member succeeds': {
    breaks: /has [2-9] owners/,
    bug: {
      response: (event, response) => {
        if (isHeartbeat(event) && response.errorCode === UNKNOWN_MEMBER_ID) response.errorCode = 0
      },
    },
  },
  'a static member that was replaced is not fenced': {
    breaks: /has [2-9] owners/,
    bug: {
      response: (_event, response) => {
        if (response.errorCode === FENCED_INSTANCE_ID) response.errorCode = 0
      },
    },
  },
  'a commit succeeds for any member and generation': {
    breaks: /is committed at \d+ after \d+/,
    install: () =>
      around(ClassicGroup.prototype, 'validateCommit', (validate, _, committer) => {
        const error = validate(committer)
        return MEMBER_ERRORS.includes(error) ? 0 : error
      }),
  },
  'the generation is not bumped': {
    breaks: TWO_OWNERS_IN_A_GENERATION,
    install: () =>
      replaceMethod(
        ClassicGroup.prototype,
        'startGeneration',
        (original: (wallMs: number) => void) =>
          function (this: ClassicGroup, wallMs: number): void {
            if (this.generation > 0) this.generation--
            original.call(this, wallMs)
          },
      ),
  },
  'offsets of an active group expire': {
    breaks: /was committed at \d+, found -1/,
    install: () => replaceMethod(ClassicGroup.prototype, 'isSubscribedTo', () => () => false),
  },
  'sessions never expire': {
    breaks: /has 0 owners/,
    install: () => replaceMethod(Rebalances.prototype, 'renewSession', () => (): void => {}),
  },
  'a rebalance does not wait for the existing members': {
    breaks: /has [2-9] owners/,
    install: () => replaceMethod(ClassicGroup.prototype, 'allHaveJoined', () => () => true),
  },
  'a SyncGroup of an interrupted rebalance succeeds': {
    breaks: TWO_OWNERS_IN_A_GENERATION,
    install: () =>
      replaceMethod(
        Rebalances.prototype,
        'failSyncs',
        () =>
          function (this: Rebalances, group: ClassicGroup): void {
            for (const member of group.members.values()) this.respondToSync(group, member, 0)
          },
      ),
  },
}
