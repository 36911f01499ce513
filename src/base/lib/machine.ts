// Tells how much of the machine this process may use: a container, or a service, may use less than there is.
import { availableParallelism, totalmem } from 'node:os'
import { cgroupLimits } from './cgroup.ts'
import { canonicalHostName } from './host-name.ts'
import { descriptorLimit, processLimit } from './process-limits.ts'
import { threadLimit } from './thread-limit.ts'

export interface Machine {
  readonly hostName: string
  readonly coreCount: number
  /** The memory limit. Undefined or Infinity means none. */
  readonly memoryBytes?: number
  /** The limits of `ulimit -v` and `ulimit -d`, which count memory that is only reserved. Undefined means none. */
  readonly addressBytes?: number
  readonly dataBytes?: number
  /** The limit of file descriptors. Undefined or Infinity means none. */
  readonly descriptors?: number
  /** The limit of threads, less those that other processes have now. Undefined or Infinity means none. */
  readonly threads?: number
}

export function thisMachine(): Machine {
  const limits = cgroupLimits()
  return {
    // The name is looked up only if a listener has no host.
    get hostName() {
      return canonicalHostName()
    },
    // Node's count follows the CPU affinity.
    coreCount: Math.min(availableParallelism(), Math.ceil(limits.cpus)),
    memoryBytes: Math.min(totalmem(), limits.memoryBytes),
    addressBytes: processLimit('address space'),
    dataBytes: processLimit('data size'),
    descriptors: descriptorLimit(),
    threads: threadLimit(limits.tasksLeft),
  }
}
