// Tells whether a path lies on a file system that /etc/fstab lists but that is not mounted. Data written there would
// land on the parent's disk, and be hidden by the mount later.
import { readFileSync, realpathSync } from 'node:fs'
import { resolve } from 'node:path'

/** Returns the mount point, or null. It is null also if the machine does not say, as in most containers. */
export function missingMountOf(
  path: string,
  fstab = textOf('/etc/fstab'),
  mounts = textOf('/proc/mounts'),
): string | null {
  const mounted = mountPointsIn(mounts)
  if (mounted.length === 0) return null
  const within = `${realPathOf(path)}/`
  const isMissing = (point: string) => within.startsWith(`${point}/`) && !mounted.includes(point)
  return mountPointsIn(fstab).map(realPathOf).find(isMissing) ?? null
}

/** Both tables have them in the second column, with blanks as octal escapes: see fstab(5). */
function mountPointsIn(table: string): string[] {
  return Array.from(table.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm), ([, point]) =>
    point!.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
  )
}

/** The end of the path need not exist. */
function realPathOf(path: string): string {
  const absolute = resolve(path)
  try {
    return realpathSync(absolute)
  } catch {
    const slash = absolute.lastIndexOf('/')
    return slash <= 0 ? absolute : `${realPathOf(absolute.slice(0, slash))}${absolute.slice(slash)}`
  }
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
