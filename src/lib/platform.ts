// Tells Linux from other systems. Only there does millrace have its add-on, its locks and its guarantees on disk.

export const isLinux = process.platform === 'linux'

/** `subject` names what was asked for, as the beginning of a sentence. */
export function requireLinux(subject: string): void {
  if (!isLinux)
    throw new Error(
      `${subject} needs Linux. On ${process.platform} there are Broker.start({ memory: true }), Cluster.start and the commands that connect to a broker.`,
    )
}
