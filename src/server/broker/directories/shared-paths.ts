// Refuses a start at which two topics would share their files, because the file system ignores letter case. The
// controller makes no such topics there, so the directory or the metadata has come from another system.
import { withoutCase } from '../../../base/lib/letter-case.ts'
import type { TopicsImage } from '../../../cluster/metadata/topics.ts'
import { LogDirectoryError } from '../../../cluster/raft/store/log-directory.ts'

export function requireOwnPaths(topics: TopicsImage, nodeId: number): void {
  const names = new Map<string, string>()
  for (const { name, partitions } of topics.all()) {
    if (!partitions.some(({ replicas }) => replicas.includes(nodeId))) continue
    const other = names.get(withoutCase(name))
    if (other !== undefined) {
      throw new LogDirectoryError(
        `the topics ${other} and ${name} would share their files, because this file system ignores letter case. ` +
          'Use one that does not, or delete one of the topics there',
      )
    }
    names.set(withoutCase(name), name)
  }
}
