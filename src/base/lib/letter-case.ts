// Tells whether a file system takes `Orders` and `orders` for one name. Those of Windows and macOS do by default, and
// so does a folder of theirs in a Linux container. So the directory is asked, and not the platform.
import type { Disk } from './env.ts'

/** `name` is that of a file in the directory, and has lower-case letters. */
export function ignoresCase(disk: Disk, directory: string, name: string): Promise<boolean> {
  return disk.exists(`${directory}/${name.toUpperCase()}`)
}

/** Names that such a file system takes for one have the same result. The names of topics have only ASCII. */
export function withoutCase(name: string): string {
  return name.toLowerCase()
}
