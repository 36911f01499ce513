// Bugs that are injected into the machine. The simulation must find each, or its checks are too weak.
import type { RequestEvent } from '../../../src/coordinator/contract.ts'
import { ClassicGroup } from '../../../src/coordinator/groups/classic/group.ts'
import { Rebalances } from '../../../src/coordinator/groups/classic/rebalance.ts'
import { replaceMethod } from '../replace-method.ts'
import type { Canary } from './coordinator.ts'

const OFFSET_COMMIT = 8
const HEARTBEAT = 12
const ILLEGAL_GENERATION = 22
const UNKNOWN_MEMBER_ID = 25
const FENCED_INSTANCE_ID = 82
const MEMBER_ERRORS = [ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID]

const isHeartbeat = ({ apiKey }: RequestEvent): boolean => apiKey === HEARTBEAT

/** The bugs by description, each with the number of seeds within which it must be found. */
export const CANARIES: Readonly<Record<string, { readonly seeds: number; readonly canary: Canary }>> = {
  'a commit is acknowledged before it is durable': { seeds: 20, canary: { respondsBeforeAppend: true } },
  'an assignment is sent before it is durable': { seeds: 200, canary: { assignsBeforeAppend: true } },
  'an append that failed counts as done': { seeds: 20, canary: { ignoresFailedAppends: true } },
  'tombstones are not written': { seeds: 20, canary: { dropsTombstones: true } },
  'a topic that is created again inherits offsets': { seeds: 20, canary: { seesOneTopicId: true } },
  'a heartbeat of an unknown member succeeds': {
    seeds: 20,
    canary: {
      response: (event, response) => {
        if (isHeartbeat(event) && response.errorCode === UNKNOWN_MEMBER_ID) response.errorCode = 0
      },
    },
  },
  'a static member that was replaced is not fenced': {
    seeds: 50,
    canary: {
      response: (_event, response) => {
        if (response.errorCode === FENCED_INSTANCE_ID) response.errorCode = 0
      },
    },
  },
  'a commit succeeds for any member and generation': {
    seeds: 50,
    canary: {
      response: (event, response) => {
        if (event.apiKey !== OFFSET_COMMIT) return
        for (const { partitions } of response.topics as { partitions: { errorCode: number }[] }[])
          for (const partition of partitions) if (MEMBER_ERRORS.includes(partition.errorCode)) partition.errorCode = 0
      },
    },
  },
  'the generation is not bumped': {
    seeds: 20,
    canary: {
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
  },
  'offsets of an active group expire': {
    seeds: 20,
    canary: { install: () => replaceMethod(ClassicGroup.prototype, 'isSubscribedTo', () => () => false) },
  },
  'sessions never expire': {
    seeds: 20,
    canary: {
      install: () => replaceMethod(Rebalances.prototype, 'renewSession', () => (): void => {}),
    },
  },
  'a rebalance does not wait for the existing members': {
    seeds: 20,
    canary: { install: () => replaceMethod(ClassicGroup.prototype, 'allHaveJoined', () => () => true) },
  },
  'a SyncGroup of an interrupted rebalance succeeds': {
    seeds: 200,
    canary: {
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
  },
}
