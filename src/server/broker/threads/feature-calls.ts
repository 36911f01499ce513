// Carries the calls between a feature's service on the control thread and its part on a shard. Both sides declare their
// methods in the feature, and the threads' own interfaces have one method for all of them.

import type { MessagePort } from 'node:worker_threads'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { proxy } from '../../../base/lib/thread-calls.ts'

/** The method's name and its arguments follow the name of the feature. */
export type CallFeature = (feature: string, method: string, args: unknown[]) => unknown

/** A port among the arguments is transferred. */
export function featureCalls<Api>(
  thread: { transferring(...ports: MessagePort[]): Calls<{ callFeature: CallFeature }> },
  feature: string,
): Calls<Api> {
  const isPort = (argument: unknown): argument is MessagePort =>
    typeof (argument as MessagePort | null)?.postMessage === 'function'
  return proxy((method, args) => thread.transferring(...args.filter(isPort)).callFeature(feature, method, args))
}

/** `callsOf` returns the methods that a feature serves on this thread. */
export function serveFeatures(callsOf: (feature: string) => object): CallFeature {
  return (feature, method, args) =>
    (callsOf(feature) as Record<string, (...args: unknown[]) => unknown>)[method]!(...args)
}
